export { decisiveCertificate, findExpiredCertificates, readTlsFiles, type TlsSection, tlsSections } from './credential-files.ts';
export { type ConfigEntry, describeConfig } from './print.ts';
export { ConfigError, type ConfigProblem, formatOrigin, formatProblem, type LoadedConfig, type Origin } from './problem.ts';
export type {
  AccessConfig,
  FederationConfig,
  GatewayConfig,
  LimitsConfig,
  MembershipConfig,
  NatsConfig,
  ProgramConfig,
  RouteConfig,
  StreamConfig,
} from './schema.ts';
export { configShape } from './shape.ts';
export { formatHostPort, type HostPort } from './values.ts';
