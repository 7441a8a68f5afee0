// @needs image:mariadb image:wordpress

import assert from 'node:assert/strict';
import { converges, image } from '../lab.ts';
import { testDisruptions } from '../programs/disruptions.ts';
import { HEALTH_TIMES, type Program, type ProgramStack } from '../programs/program-stack.ts';

const HOST = ['-H', 'Host: blog.test'];
const [USER, PASSWORD] = ['editor', 'secret'];

/**
 * A record is a post in MariaDB, and an upload in the volume that WordPress's image declares.
 * The file does not mention that volume.
 */
const WORDPRESS: Program = {
  images: ['mariadb', 'wordpress'],
  stateful: ['db', 'wordpress'],
  compose: {
    services: {
      db: {
        image: image('mariadb'),
        restart: 'always',
        command: '--transaction-isolation=READ-COMMITTED',
        environment: {
          MARIADB_RANDOM_ROOT_PASSWORD: '1',
          MARIADB_DATABASE: 'blog',
          MARIADB_USER: 'blog',
          MARIADB_PASSWORD: 'db-secret',
        },
        volumes: ['db:/var/lib/mysql'],
        healthcheck: { test: ['CMD', 'healthcheck.sh'], ...HEALTH_TIMES },
      },
      wordpress: {
        image: image('wordpress'),
        restart: 'always',
        environment: {
          WORDPRESS_DB_HOST: 'db',
          WORDPRESS_DB_NAME: 'blog',
          WORDPRESS_DB_USER: 'blog',
          WORDPRESS_DB_PASSWORD: 'db-secret',
        },
        ports: ['80:80'],
        depends_on: ['db'],
      },
    },
    volumes: { db: {} },
  },
  async setUp(stack) {
    const installer = stack.url(80, '/wp-admin/install.php');
    await converges(() => stack.curl(...HOST, installer));
    const form = new URLSearchParams({
      weblog_title: 'Field notes',
      user_name: USER,
      admin_password: PASSWORD,
      admin_password2: PASSWORD,
      admin_email: 'editor@blog.test',
    });
    assert.match(await stack.curl(...HOST, '-d', `${form}`, `${installer}?step=2`), /Success!/);
  },
  async assertConnected(stack) {
    for (const host of stack.lab.hosts)
      assert.match(await stack.curl(...HOST, stack.url(80, '/', host)), /<title>Field notes/);
  },
  async write(stack, record) {
    const file = { name: `${record}.txt`, type: 'text/plain', bits: record };
    await xmlRpc(stack, 'wp.uploadFile', file);
    await xmlRpc(stack, 'wp.newPost', { post_title: record, post_status: 'publish' });
  },
  async read(stack) {
    const posts = await list<{ title: { rendered: string } }>(stack, 'posts');
    const titles = posts.map(({ title }) => title.rendered);
    const uploads: string[] = [];
    for (const { source_url } of await list<{ source_url: string }>(stack, 'media'))
      uploads.push(await stack.curl(...HOST, stack.url(80, new URL(source_url).pathname)));
    assert.deepEqual(uploads, titles);
    return titles;
  },
};

testDisruptions(WORDPRESS);

/** Unlike the REST API, XML-RPC accepts the user's password. */
async function xmlRpc(stack: ProgramStack, method: string, fields: object): Promise<void> {
  const members = Object.entries(fields).map(
    ([name, value]) => `<member><name>${name}</name><value>${value}</value></member>`,
  );
  const params = ['1', USER, PASSWORD, `<struct>${members.join('')}</struct>`]
    .map((value) => `<param><value>${value}</value></param>`)
    .join('');
  const call = `<methodCall><methodName>${method}</methodName><params>${params}</params></methodCall>`;
  assert.match(await stack.curl(...HOST, '-d', call, stack.url(80, '/xmlrpc.php')), /<params>/);
}

async function list<T>(stack: ProgramStack, kind: 'posts' | 'media'): Promise<T[]> {
  const path = `/?rest_route=/wp/v2/${kind}&search=record-&orderby=id&order=asc&per_page=100`;
  return JSON.parse(await stack.curl(...HOST, stack.url(80, path)));
}
