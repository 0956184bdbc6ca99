export { compileRoute, type Route } from './route.ts';
