// @covers worker/engine/network netdriver/sandbox
// @needs image:nextjs image:nginx-server ipv4

import assert from 'node:assert/strict';
import { image, lines } from '../lab.ts';
import { testDisruptions } from '../programs/disruptions.ts';
import { HEALTH_TIMES, type Program } from '../programs/program-stack.ts';

const PORTS = { route: 80, published: 3000, gateway: 8080 };
const HOST = ['-H', 'Host: notes.test'];
const NGINX_CONFIG = `daemon off; user root; pid /tmp/nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  server {
    listen 80;
    proxy_connect_timeout 5s;
    location / { proxy_pass http://web:3000; }
    location /title { return 200 'From the gateway'; }
  }
}`;

/**
 * The server binds only the first address of its host name. A route, a published port, a peer and
 * its own health check must all reach it there. Its page calls that peer in turn.
 * That address is IPv4, so the published port refuses IPv6 clients.
 */
const NEXTJS: Program = {
  images: ['nextjs', 'nginx-server'],
  stateful: ['web'],
  compose: {
    services: {
      web: {
        image: image('nextjs'),
        restart: 'unless-stopped',
        environment: { BACKEND_URL: 'http://gateway/title' },
        ports: [`${PORTS.published}:3000`],
        'x-routes': ['notes.test:3000,tls=off'],
        volumes: ['notes:/app/data'],
        healthcheck: { test: 'wget -qO- http://web:3000/api/health', ...HEALTH_TIMES },
      },
      gateway: {
        image: image('nginx-server'),
        restart: 'unless-stopped',
        configs: [{ source: 'nginx', target: '/etc/nginx/nginx.conf' }],
        ports: [`${PORTS.gateway}:80`],
        depends_on: { web: { condition: 'service_healthy' } },
      },
    },
    configs: { nginx: { content: NGINX_CONFIG } },
    volumes: { notes: {} },
  },
  async assertConnected(stack) {
    for (const port of Object.values(PORTS))
      for (const host of stack.lab.hosts)
        assert.match(await stack.curl(...HOST, stack.url(port, '/', host)), /<h1>From the gateway/);
  },
  async write(stack, record) {
    await stack.curl('-d', record, stack.url(PORTS.gateway, '/api/notes'));
  },
  read: async (stack) => lines(await stack.curl(...HOST, stack.url(PORTS.route, '/api/notes'))),
};

testDisruptions(NEXTJS);
