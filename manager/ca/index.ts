export { AnonymousRateLimit } from './anonymous-rate-limit.ts';
export { authorizationInterceptor } from './authorization.ts';
export { CertificateAuthority, caService, checkJoinHandler, nodeCaService } from './ca-service.ts';
export { type Caller, callerOf, findCaller, forwardedBy, forwardingMetadata } from './caller.ts';
export type { Validity } from './clock-skew.ts';
export { trustBundleOf, wantedIssuer } from './cluster-root.ts';
export type { ExternalCaComponents } from './external-ca.ts';
export { httpsPost } from './https-post.ts';
export { refuseIncompatibleNode } from './incompatible-node.ts';
export type { Issuer } from './issuer.ts';
export { generateJoinToken, parseJoinToken } from './join-token.ts';
export { damagedKeyFile, KeyFile } from './key-file.ts';
export { METHOD_RULES } from './method-rules.ts';
export { nextRootCa } from './next-root.ts';
export { type NodeAccessSource, nodeAccessIn, onAccessRevoked } from './node-access.ts';
export { NodeSigner } from './node-signer.ts';
export { OpenCalls } from './open-calls.ts';
export { decryptKey, encryptKey } from './private-key.ts';
export { accessProfile, isAccessUnit } from './profile.ts';
export {
  certificateDigest,
  DEFAULT_CERTIFICATE_VALIDITY_MS,
  RootCa,
} from './root-ca.ts';
export { RootRotator } from './root-rotator.ts';
export {
  type BootstrapInit,
  type JoinInit,
  type ManagerSecurity,
  SecurityConfig,
  type SecurityConfigComponents,
  type SecurityConfigInit,
} from './security-config.ts';
export { type NodeFiles, writeNodeFiles } from './state-files.ts';
export { isUnreachable } from './try-each.ts';
export {
  formatUnlockKey,
  newUnlockKey,
  parseUnlockKey,
  unlockKeyNeeded,
  unlockKeyOf,
} from './unlock-key.ts';
export { createCertificateRequest } from './x509.ts';
