import type {
  ApiCertificate,
  ApiCertificateRoot,
  ApiRoute,
  ApiRouteConfig,
} from '../../../../common/api/routes.ts';
import { hide, message, omit } from './rules.ts';
import { fieldsOf, STACK } from './table.ts';

export const ROUTE_FIELDS = {
  route: fieldsOf<ApiRoute>()({
    [STACK]: ({ Stack }: ApiRoute) => Stack || undefined,
    $: 'Name Host Path Port URL TLS Spec ServiceID ServiceName Stack ReadyTasks State RequestsFail DownNodes NextCertificate',
    Message: message,
    Nodes: { $: 'NodeID NodeName Backends Requests Responses LatencyMs', Error: message },
  }),
  routeConfig: fieldsOf<ApiRouteConfig>()({
    $: `Version Constraints HTTPPort HTTPSPort TrustedProxies ProxyProtocol
      MaxHeaderBytes KeepAliveSeconds
      OverridePublishedPorts ACMEDirectory ACMETermsAgreed ACMECA ACMEProfile`,
    ACMEEmail: hide,
    ACMEEABKeyID: hide,
    ACMEEABHMACKey: omit,
  }),
  certificate: fieldsOf<ApiCertificate>()({
    $: 'Host TLS Source ServedSource IsKept Flaw State Serial NotBefore NotAfter RenewAt',
    Message: message,
  }),
  certificateRoot: fieldsOf<ApiCertificateRoot>()('PEM'),
} as const;
