export { type HttpAccess, HttpApi, type HttpApiOptions, type HttpTarget } from './http-api.ts';
