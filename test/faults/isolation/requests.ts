// The requests of two teams: the fixed ones of stack B, and arbitrary ones of stack `a`.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { ROUTES_LABEL } from '../../../common/edge/routes/route.ts';
import fc from '../../support/fast-check.ts';
import { BCRYPT_HASH } from '../../support/route-secrets.ts';
import type { Call } from './tenant-cluster.ts';

export const PORT_OF_B = 8080;

interface Parts {
  readonly networks?: readonly (readonly [network: string, alias: string])[];
  readonly volume?: string | undefined;
  readonly secrets?: readonly string[];
  readonly hostname?: string;
  readonly port?: readonly [port: number, mode: string];
  readonly replicas?: number;
  readonly stack?: string;
  readonly routes?: string;
}

function service(Name: string, parts: Parts) {
  const { networks = [], secrets = [], stack = 'a', volume, port } = parts;
  const ContainerSpec = {
    Image: 'alpine',
    Hostname: parts.hostname,
    Mounts: volume ? [{ Type: 'volume', Source: volume, Target: '/data' }] : [],
    Secrets: secrets.map((SecretName) => ({
      SecretName,
      File: { Name: SecretName, UID: '0', GID: '0' },
    })),
  };
  return {
    Name,
    Labels: { [STACK_LABEL]: stack, ...(parts.routes && { [ROUTES_LABEL]: parts.routes }) },
    Mode: { Replicated: { Replicas: parts.replicas ?? 1 } },
    TaskTemplate: {
      ContainerSpec,
      Networks: networks.map(([Target, alias]) => ({ Target, Aliases: [alias] })),
    },
    EndpointSpec: port && {
      Ports: [{ TargetPort: 80, PublishedPort: port[0], PublishMode: port[1] }],
    },
  };
}

/** An admin's version also uses a secret and a volume whose names look like those of stack `a`. */
export function deployOfB(stack: string, isByAdmin: boolean): Call {
  const own = `${stack}_default`;
  const services: Record<string, Parts> = {
    web: {
      networks: [
        [own, 'web'],
        ['proxy', 'web'],
      ],
      port: [PORT_OF_B, 'ingress'],
      routes: `www.b.test:80,tls=off,basic-auth=${stack}_users *.apps.b.test:80,tls=off`,
      secrets: [`${stack}_key`, ...(isByAdmin ? ['a_key'] : [])],
      volume: isByAdmin ? 'a_backup' : undefined,
    },
    db: { networks: [[own, 'db']], volume: `${stack}_data` },
    idle: { networks: [[own, 'idle']], replicas: 0 },
  };
  const Spec = {
    Services: Object.entries(services).map(([Key, parts]) => ({
      Key,
      Spec: service(`${stack}_${Key}`, { ...parts, stack }),
    })),
    Networks: [{ Name: own }],
    Secrets: [
      { Name: `${stack}_key`, Data: btoa('of b') },
      { Name: `${stack}_users`, Data: btoa(`b:${BCRYPT_HASH}`) },
    ],
  };
  return ['POST', `/stacks/${stack}/deploy`, { Spec }];
}

/** Most differ from an allowed request in one value, so that no refusal hides another. */
export function callsOfA(b: string): fc.Arbitrary<Call> {
  const of = fc.constantFrom;
  const mostly = (usual: string[], ...rare: string[]) =>
    fc.oneof({ arbitrary: of(...usual), weight: 4 }, { arbitrary: of(...rare), weight: 1 });
  const stack = mostly(['a'], b, b.toUpperCase(), '');
  const name = mostly(['a_web', 'a_db'], `${b}_web`, `${b}_DB`, 'db');
  const alias = of('web', 'db', 'DB', 'idle', `${b}_db`, 'tasks.db', `db.${b}_default`);
  const secret = of('a_own', 'a_key', `${b}_key`);
  const network = of('a_default', `${b}_default`, 'proxy');
  const routes = of(
    'a.test:80',
    `a.test:80,basic-auth=${b}_users`,
    'a.test:80,basic-auth=b_users',
    'WWW.b.test:80',
    'www.b.test/a:80',
    'x.apps.b.test:80',
    '*.b.test:80',
  ).map((route) => `${route},tls=off`);
  const parts: fc.Arbitrary<Parts> = fc.oneof(
    alias.map((each): Parts => ({ networks: [['proxy', each]] })),
    alias.map((hostname): Parts => ({ hostname, networks: [['proxy', 'own']] })),
    network.map((each): Parts => ({ networks: [[each, 'db']] })),
    fc.record({ volume: of('a_data', 'a_backup', `${b}_data`, `{{"${b}_data"}}`) }),
    fc.record({ secrets: fc.tuple(secret) }),
    fc.record({ port: fc.tuple(of(0, 9090, PORT_OF_B), of('ingress', 'host')) }),
    fc.record({ stack }),
    fc.record({ routes }),
  );
  const spec = fc.tuple(name, parts).map((args) => service(...args));
  const file = fc.tuple(secret, fc.boolean(), stack).map(([base, isVersion, label]) => ({
    Name: isVersion ? `${base}.v2` : base,
    Labels: {
      [STACK_LABEL]: label,
      ...(isVersion && { 'swarm.version.of': base, 'swarm.version': '2' }),
    },
    Data: btoa('of a'),
  }));
  const overlay = network.map((Name) => ({
    Name,
    Driver: 'overlay',
    Labels: { [STACK_LABEL]: 'a' },
  }));
  const extras = fc.oneof(
    of({}),
    fc.record({ Secrets: fc.tuple(file) }),
    fc.record({ Networks: fc.tuple(overlay) }),
  );
  const deploy = fc
    .tuple(stack, spec, extras, fc.boolean())
    .map(([target, Spec, more, Prune]): Call => {
      const Services = [{ Key: Spec.Name.replace(/^a_/, ''), Spec }];
      return ['POST', `/stacks/${target}/deploy`, { Spec: { Services, ...more }, Prune }];
    });
  const path = fc.oneof(
    name.map((each) => `/services/${each}`),
    secret.map((each) => `/secrets/${each}`),
    network.map((each) => `/networks/${each}`),
    stack.map((each) => `/stacks/${each}`),
  );
  return fc.oneof(
    { arbitrary: deploy, weight: 4 },
    { arbitrary: spec.map((body): Call => ['POST', '/services/create', body]), weight: 3 },
    spec.map((body): Call => ['POST', `/services/${body.Name}/update?version={version}`, body]),
    spec.map(
      (body): Call => [
        'POST',
        `/services/${body.Name}/update?version={version}&rollback=previous`,
        body,
      ],
    ),
    { arbitrary: file.map((body): Call => ['POST', '/secrets/create', body]), weight: 2 },
    file.map(
      ({ Name, Labels }): Call => [
        'POST',
        `/secrets/${Name}/update?version={version}`,
        { Name, Labels },
      ],
    ),
    secret.map((each): Call => ['POST', `/secrets/${each}/rotate`, { Data: btoa('of a') }]),
    overlay.map((body): Call => ['POST', '/networks/create', body]),
    stack.map((each): Call => ['POST', `/stacks/${each}/rollback`, {}]),
    { arbitrary: path.map((each): Call => ['DELETE', each]), weight: 2 },
  );
}
