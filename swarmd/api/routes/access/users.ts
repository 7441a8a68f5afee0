import { X509Certificate } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import type * as Api from '../../../../common/api/access/users.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { USER_LIMITS } from '../../../../common/limits/users.ts';
import { trustBundleOf } from '../../../../manager/index.ts';
import {
  UserCredential_Kind as Kind,
  type User,
  type UserCredential,
} from '../../../../proto/gen/swarm/users.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  credentialToApi,
  expiryFromApi,
  refuseOtherFields,
  userSpecFromApi,
  userToApi,
} from '../../convert/cluster/user.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { clusterOf, lookUp } from '../../lookup.ts';
import { digestOf, newToken } from '../../users/login.ts';
import { userPortStatus, userPortUpdateFromApi } from '../../users/port.ts';

const DEFAULT_CERTIFICATE_VALIDITY_MS = 365 * 86_400_000;

interface ByCredential {
  Params: { id: string; credential: string };
}

/** Users, and their tokens and client certificates. */
export const userRoutes: RouteGroup = (app, components) => {
  const { node, clock, random } = components;
  const userOf = ({ params }: FastifyRequest<ById>): Promise<User> =>
    requireManager(node).read((tx) => lookUp(tx, 'user', params.id));
  const add = async (
    request: FastifyRequest,
    userId: string,
    fields: Omit<UserCredential, 'id'>,
  ) => {
    const credential = { ...fields, id: newId(random) };
    const { user } = await controlFor(requireManager(node), request).addCredential({
      userId,
      credential,
    });
    return credentialToApi(user?.credentials.find(({ id }) => id === credential.id) ?? credential);
  };

  app.get('/user-api', () =>
    requireManager(node).read((tx): Api.UserEndpoint => {
      const Cluster = userPortStatus(tx, node.state().nodeId, components.userApiHost?.());
      const CACertificate = trustBundleOf(clusterOf(tx).rootCa).toString();
      return { Host: Cluster.Managers[0]?.Host, CACertificate, Cluster };
    }),
  );

  app.post('/user-api', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    await control.updateUserPort(userPortUpdateFromApi(await readJson(request)));
    return reply.send();
  });

  app.get('/users', async (_request, reply) => {
    const users = await requireManager(node).read((tx) => [...tx.all('user')]);
    return sendList(reply, components, users, userToApi);
  });

  app.post('/users/create', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    const { user } = await control.createUser({ spec: userSpecFromApi(await readJson(request)) });
    return reply.code(201).send({ ID: user?.id });
  });

  app.get<ById>('/users/:id', async (request) => userToApi(await userOf(request)));

  app.post<ById>('/users/:id/update', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    const version = { index: new Query(request).version('user') };
    const spec = userSpecFromApi(await readJson(request));
    await control.updateUser({ userId: (await userOf(request)).id, version, spec });
    return reply.send();
  });

  app.delete<ById>('/users/:id', async (request, reply) => {
    const { id } = await userOf(request);
    await controlFor(requireManager(node), request).removeUser({ id });
    return reply.code(204).send();
  });

  app.post<ById>('/users/:id/tokens', async (request, reply) => {
    const json = await readJson(request);
    refuseOtherFields(json, ['Description', 'ExpiresAt']);
    const fields = { description: json.string('Description'), expiresAt: expiryFromApi(json) };
    const { id } = await userOf(request);
    const token = newToken(random, id);
    const credential = await add(request, id, {
      ...fields,
      kind: Kind.TOKEN,
      digest: digestOf(token),
    });
    return reply.code(201).send({ ...credential, Token: token } satisfies Api.IssuedToken);
  });

  app.post<ById>('/users/:id/certificates', async (request, reply) => {
    const json = await readJson(request);
    refuseOtherFields(json, ['CSR', 'Description', 'ExpiresAt']);
    const [csr, description] = [json.string('CSR'), json.string('Description')];
    checkLimit(USER_LIMITS.csr, 'CSR', csr.length);
    const now = clock.now();
    const wantedEnd = expiryFromApi(json)?.getTime();
    const validityMs = wantedEnd === undefined ? DEFAULT_CERTIFICATE_VALIDITY_MS : wantedEnd - now;
    if (validityMs <= 0) throw invalid(`ExpiresAt: ${json.string('ExpiresAt')} is in the past`);
    checkLimit(USER_LIMITS.lifetime, 'ExpiresAt', Math.ceil(validityMs / 1000));
    const { id: userId } = await userOf(request);
    const subject = { kind: 'user', userId, validityMs } as const;
    const pem = await requireManager(node).signAccessCertificate(csr, subject);
    const { raw, validTo } = new X509Certificate(pem);
    // An external CA chooses the validity itself.
    const expiresAt = new Date(Math.min(Date.parse(validTo), now + validityMs));
    const fields = { kind: Kind.CERTIFICATE, digest: digestOf(raw), description, expiresAt };
    const credential = await add(request, userId, fields);
    return reply
      .code(201)
      .send({ ...credential, Certificate: pem } satisfies Api.IssuedCertificate);
  });

  app.delete<ByCredential>('/users/:id/credentials/:credential', async (request, reply) => {
    const { id: userId } = await userOf(request);
    const credentialId = request.params.credential;
    await controlFor(requireManager(node), request).revokeCredential({ userId, credentialId });
    return reply.code(204).send();
  });
};
