export { constantOf, findSchemaProblems } from '../checks/route-schemas.ts';
export { findRouteProblems, findTargetProblems, type RouteContext } from '../checks/routes.ts';
export { SubjectPattern } from '../nats/subject-pattern.ts';
export { compileRoute, type Route } from './route.ts';
