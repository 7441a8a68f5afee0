# Only keys that `docker stack deploy` honours. record-docker.ts records what it sends for this file.
services:
  web:
    image: example/web:1
    entrypoint: /bin/run --fast
    command: [serve, --port, "80"]
    hostname: "web-{{.Task.Slot}}"
    working_dir: /srv
    user: "1000:1000"
    init: true
    tty: true
    stdin_open: true
    read_only: true
    stop_signal: SIGQUIT
    stop_grace_period: 1m30s
    environment: { ZED: last, A1: digit, A: "", NODE: "{{.Node.Hostname}}", UNSET_IN_TEST: null }
    labels: [tier=front]
    cap_add: [net_admin, CAP_CHOWN, NET_ADMIN]
    cap_drop: [SYS_TIME, chown, MKNOD]
    dns: [192.0.2.53]
    dns_search: [b.example, a.example]
    extra_hosts: ["alpha:192.0.2.2", "zulu:192.0.2.1"]
    sysctls: { net.core.somaxconn: 1024 }
    ulimits: { nproc: 512, nofile: { soft: 100, hard: 200 } }
    logging: { driver: json-file, options: { max-size: 1m } }
    healthcheck:
      test: wget -q localhost
      interval: 5s
      timeout: 2s
      retries: 4
      start_period: 10s
      start_interval: 1s
    ports:
      - "8443:443"
      - "8080-8081:80-81"
      - "53:53/udp"
      - "9000"
      - { target: 22, published: 2222, mode: host }
    networks:
      front: { aliases: [www, app] }
      back:
      outside:
    secrets:
      - token
      - { source: key, target: tls.key, uid: "10", gid: "20", mode: 0400 }
      - shared
    configs:
      - { source: site, target: /etc/site.conf }
      - banner
    deploy:
      replicas: 3
      labels: { team: shop }
      update_config:
        {
          delay: 2s,
          order: start-first,
          failure_action: rollback,
          monitor: 3s,
          max_failure_ratio: 0.1,
        }
      rollback_config: { parallelism: 0 }
      restart_policy: { condition: on-failure, delay: 1s, max_attempts: 3, window: 1m }
      placement:
        constraints: [node.role==worker, node.labels.disk==ssd]
        preferences: [{ spread: node.labels.zone }]
        max_replicas_per_node: 2
      resources:
        limits: { cpus: "0.3", memory: 64M, pids: 50 }
        reservations:
          cpus: "0.1"
          memory: 16M
          generic_resources: [{ discrete_resource_spec: { kind: seat, value: 1 } }]
  db:
    image: example/db
    restart: on-failure:5
    cap_drop: [ALL, MKNOD]
    cap_add: [CHOWN]
    healthcheck: { disable: true }
    depends_on: [web]
    volumes:
      - data:/var/lib/db
      - archive:/archive:ro
      - named:/named:nocopy
      - legacy:/legacy
      - /scratch
      - { type: bind, source: /srv/import, target: /import, read_only: true }
      - { type: tmpfs, target: /tmp, tmpfs: { size: 1048576 } }
    deploy: { endpoint_mode: dnsrr }
  agent:
    image: example/agent
    restart: unless-stopped
    networks: [node]
    deploy: { mode: global, resources: { limits: {} } }
  report:
    image: example/report
    deploy: { mode: replicated-job, replicas: 2 }
  # The resolved model loses how these are written, so they match only with the deployed spec.
  spelling:
    image: example/spelling
    extra_hosts: ["zulu:192.0.2.1", "alpha:192.0.2.2"]
    secrets: [{ source: token, target: /run/secrets/token }]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - /srv/media/:/media/:ro
      - /mnt:/mnt:rslave
      - ./site.conf:/etc/site.conf
networks:
  front:
    attachable: true
    labels: { zone: dmz }
    driver_opts: { encrypted: "" }
  back:
    name: backend
    internal: true
    ipam: { config: [{ subnet: 10.9.0.0/24 }] }
  outside: { external: true }
  node: { external: true, name: host }
volumes:
  data: { labels: { backup: daily } }
  archive:
    driver: local
    driver_opts: { type: nfs, device: ":/archive", o: addr=192.0.2.9 }
  named: { name: fixed }
  legacy: { external: true }
secrets:
  token: { file: ./site.conf, labels: { rotate: yearly } }
  key: { file: ./site.conf, name: a-key }
  shared: { external: true }
configs:
  site: { file: ./site.conf, template_driver: golang }
  banner: { file: ./site.conf }
