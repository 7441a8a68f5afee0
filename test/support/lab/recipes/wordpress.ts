import { accountFiles, type DebianRecipe } from './recipe.ts';

const SITE = '/var/www/html';
const MODULES = 'usr/lib/apache2/modules';
const APACHE_MODULES = ['mpm_prefork', 'authz_core', 'dir', 'mime', 'rewrite'];
const PHP_EXTENSIONS = ['mysqlnd', 'mysqli', 'xml', 'ctype'];

const APACHE_CONFIG = `
${APACHE_MODULES.map((name) => `LoadModule ${name}_module /${MODULES}/mod_${name}.so`).join('\n')}
LoadModule php_module /${MODULES}/libphp8.2.so
Listen 80
User www-data
Group www-data
DefaultRuntimeDir /tmp
PidFile /tmp/apache2.pid
ErrorLog /dev/stderr
TransferLog /dev/stdout
TypesConfig /etc/mime.types
DocumentRoot ${SITE}
DirectoryIndex index.php
AddHandler application/x-httpd-php .php
<Directory ${SITE}>
  AllowOverride All
</Directory>
`;

const PHP_CONFIG = `${PHP_EXTENSIONS.map((name) => `extension = ${name}`).join('\n')}
zend_extension = opcache
log_errors = on
display_errors = off
`;

const WP_CONFIG = `<?php
function setting($name) {
  $file = getenv("WORDPRESS_{$name}_FILE");
  return $file ? trim(file_get_contents($file)) : getenv("WORDPRESS_$name");
}
foreach (['DB_HOST', 'DB_NAME', 'DB_USER', 'DB_PASSWORD'] as $name)
  define($name, setting($name) ?: ($name === 'DB_HOST' ? 'mysql' : 'wordpress'));
$table_prefix = setting('TABLE_PREFIX') ?: 'wp_';
// WordPress would ask wordpress.org for updates.
define('WP_HTTP_BLOCK_EXTERNAL', true);
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') $_SERVER['HTTPS'] = 'on';
eval(setting('CONFIG_EXTRA'));
require ABSPATH . 'wp-settings.php';
`;

const ENTRYPOINT = `#!/bin/sh
set -e
[ "$1" = apache2 ] || exec "$@"
[ -e ${SITE}/index.php ] || cp -a /usr/src/wordpress/. ${SITE}
rm -f /tmp/apache2.pid
exec "$@"
`;

/** Stands in for `wordpress`: Apache with PHP, which serves a copy of WordPress in a volume. */
export const WORDPRESS: DebianRecipe = {
  packages: [
    ...['wordpress', 'wordpress-theme-twentytwentythree', 'apache2-bin', 'libapache2-mod-php8.2'],
    ...['php8.2-common', 'php8.2-mysql', 'php8.2-opcache', 'php8.2-xml', 'media-types', 'tzdata'],
    ...['libapr1', 'libaprutil1', 'libargon2-1', 'libsodium23', 'libxml2', 'libicu72', 'libexpat1'],
  ],
  programs: ['usr/sbin/apache2', `${MODULES}/libphp8.2.so`],
  sources: { 'usr/share/wordpress/wp-config.php': WP_CONFIG },
  // Debian's symlinks lead out of the directory, and would dangle in its copy.
  build: `mkdir usr/src
    mv usr/share/wordpress usr/src
    find usr/src/wordpress -type l -delete
    chown -R 33:33 usr/src/wordpress
    install -d -o 33 -g 33 .${SITE}`,
  files: {
    ...accountFiles('www-data', 33, '/var/www'),
    'bin/docker-entrypoint.sh': ENTRYPOINT,
    'etc/apache2/apache2.conf': APACHE_CONFIG,
    'etc/php/8.2/apache2/php.ini': PHP_CONFIG,
  },
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['apache2', '-DFOREGROUND'],
  stopSignal: 'SIGWINCH',
  workingDir: SITE,
  exposedPorts: ['80/tcp'],
  volumes: [SITE],
};
