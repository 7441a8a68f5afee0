import { testCases } from './cases.ts';

const Spec = { Name: 'ann', Role: 'deployer', Stacks: ['shop'], ExpiresAt: '2999-01-01T00:00:00Z' };
const ann = { ID: 'u1', Version: { Index: 7 }, Spec, Credentials: [{ ID: 't1', Kind: 'token' }] };
const UPDATE = 'POST /users/u1/update';
const updating = { 'GET /users/ann': { json: ann }, [UPDATE]: {} };
const CREATE = ['user', 'create', 'ann', '--role', 'viewer'];

testCases('user', [
  {
    args: CREATE,
    routes: { 'GET /user-api': { json: { CACertificate: '' } } },
    asked: ['GET /user-api'],
    stderr: /does not serve users: set "user-api-addr/,
    code: 1,
  },
  {
    args: [...CREATE, '-o', '/nonexistent/ann.tar'],
    routes: {
      'GET /user-api': { json: { Host: 'tcp://m:2378', CACertificate: '' } },
      'POST /users/create': { json: { ID: 'u1' } },
      'POST /users/u1/certificates': { json: { ID: 'c1', Certificate: '' } },
    },
    asked: [
      'GET /user-api',
      'POST /users/create',
      'POST /users/u1/certificates',
      'DELETE /users/u1/credentials/c1',
      'DELETE /users/u1',
    ],
    stderr: /cannot write the Docker context/,
    code: 1,
  },
  { args: [...CREATE, '--expires', 'soon'], stderr: /such as 90d/, code: 125 },
  {
    args: ['user', 'ls'],
    routes: { 'GET /users': { json: [ann] } },
    stdout: /\nu1 +ann +deployer +shop +2999-01-01 00:00 UTC +0 +1 *\n$/,
  },
  {
    args: ['user', 'update', 'ann', '--role', 'operator', '--expires', 'never'],
    routes: updating,
    sent: { [UPDATE]: { ...Spec, Role: 'operator', ExpiresAt: '' } },
    stdout: ['ann'],
  },
  {
    args: ['user', 'update', 'ann', '--role', 'deployer'],
    routes: { 'GET /users/ann': { json: { ...ann, Spec: { Name: 'ann', Role: 'viewer' } } } },
    stderr: /use --stack NAME or --all-stacks/,
    code: 1,
  },
  {
    args: ['user', 'update', 'ann', '--role', 'viewer', '--grant-add', 'logs'],
    routes: updating,
    sent: { [UPDATE]: { ...Spec, Role: 'viewer', Grants: ['logs'] } },
    stdout: ['ann'],
  },
  {
    args: ['user', 'update', 'ann', '--grant-rm', 'logs'],
    routes: {
      ...updating,
      'GET /users/ann': { json: { ...ann, Spec: { ...Spec, Role: 'viewer', Grants: ['logs'] } } },
    },
    sent: { [UPDATE]: { ...Spec, Role: 'viewer', Stacks: [] } },
    stdout: ['ann'],
  },
  { args: [...CREATE, '--grant', 'exec'], stderr: /Allowed choices are logs/, code: 125 },
  {
    args: ['whoami'],
    env: { SWARM_USER_TOKEN: 'SWMUSR-1-x' },
    asked: [],
    stderr: /does not take tokens/,
    code: 1,
  },
]);
