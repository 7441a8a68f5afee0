export { AnonymousRateLimit } from './guard/anonymous-rate-limit.ts';
export { authorizationInterceptor } from './guard/authorization.ts';
export {
  type Caller,
  callerOf,
  findCaller,
  forwardedBy,
  forwardingMetadata,
} from './guard/caller.ts';
export { METHOD_RULES } from './guard/method-rules.ts';
export { type NodeAccessSource, nodeAccessIn, onAccessRevoked } from './guard/node-access.ts';
export { OpenCalls } from './guard/open-calls.ts';
export { damagedKeyFile, KeyFile } from './keys/key-file.ts';
export { decryptKey, encryptKey } from './keys/private-key.ts';
export {
  formatUnlockKey,
  newUnlockKey,
  parseUnlockKey,
  unlockKeyNeeded,
  unlockKeyOf,
} from './keys/unlock-key.ts';
export {
  type ManagerSecurity,
  SecurityConfig,
  type SecurityConfigComponents,
} from './node/security-config.ts';
export type { Validity } from './pki/clock-skew.ts';
export { trustBundleOf, wantedIssuer } from './pki/cluster-root.ts';
export type { ExternalCaComponents } from './pki/external-ca.ts';
export { httpsPost } from './pki/https-post.ts';
export { generateJoinToken, parseJoinToken } from './pki/join-token.ts';
export { nextRootCa } from './pki/next-root.ts';
export { accessProfile, isAccessUnit } from './pki/profile.ts';
export { certificateDigest } from './pki/root-ca.ts';
export { type NodeFiles, writeNodeFiles } from './pki/state-files.ts';
export { createCertificateRequest } from './pki/x509.ts';
export {
  CertificateAuthority,
  caService,
  checkJoinHandler,
  nodeCaService,
} from './signing/ca-service.ts';
export { refuseIncompatibleNode } from './signing/incompatible-node.ts';
export { NodeSigner } from './signing/node-signer.ts';
export { RootRotator } from './signing/root-rotator.ts';
