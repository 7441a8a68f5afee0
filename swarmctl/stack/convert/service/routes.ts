import { formatRoutes } from '../../../../common/edge/routes/format.ts';
import { parseRoutes } from '../../../../common/edge/routes/parse.ts';
import { ROUTES_LABEL, type Route } from '../../../../common/edge/routes/route.ts';
import { secretNameOf } from '../../../../common/edge/routes/values.ts';
import type { Mapping, Project } from '../../../compose/project.ts';
import { ROUTES_KEY, routeOf } from '../../../compose/routes.ts';
import type { ServiceScope } from '../scope.ts';

/** The service label for `x-routes`. */
export function routeLabels({ stack, service, report }: ServiceScope): Mapping {
  if (service.labels?.[ROUTES_LABEL] !== undefined) {
    report
      .at('labels', ROUTES_LABEL)
      .refuse(`has no effect on containers: use ${ROUTES_KEY} or deploy.labels`);
  }
  const written = service[ROUTES_KEY] ?? [];
  const given = service.deploy?.labels?.[ROUTES_LABEL];
  if (given !== undefined) {
    const at = report.at('deploy', 'labels', ROUTES_LABEL);
    if (written.length > 0) at.refuse(`the service also has ${ROUTES_KEY}; keep one`);
    at.attempt(() => parseRoutes(given));
  }
  const label = report
    .at(ROUTES_KEY)
    .attempt(() =>
      formatRoutes(written.map((one) => withSecretNames(routeOf(one), stack.project))),
    );
  return label ? { [ROUTES_LABEL]: label } : {};
}

function withSecretNames(route: Route, { secrets }: Project): Route {
  const named = (option: string, secret: Route['cert']) =>
    secret && {
      ...secret,
      name: secretNameOf(option, secrets?.[secret.name]?.name ?? secret.name),
    };
  return {
    ...route,
    cert: named('cert', route.cert),
    basicAuth: named('basic_auth', route.basicAuth),
  };
}
