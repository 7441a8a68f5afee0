name: shop

x-app: &app
  build:
    context: .
    args: [BASE=$REGISTRY/django]
  environment:
    DB_HOST: db
  secrets: [secret_key]
  depends_on:
    db:
      condition: service_healthy

services:
  web:
    <<: *app
    command: python3 -m gunicorn --bind 0.0.0.0:8000 --preload --threads 4 --access-logfile - shop.wsgi
    volumes: [uploads:/media]
    x-routes: [shop.test:8000]
    pre_start:
      - command: [python3, -m, django, migrate]
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8000/health"]
      interval: 2s
      start_period: 2m

  worker:
    <<: *app
    command: python3 -m django checksums
    init: true
    volumes: [uploads:/media]
    depends_on:
      web:
        condition: service_healthy

  report:
    <<: *app
    command: python3 -m django report
    deploy:
      mode: replicated-job
      labels:
        swarm.cron.schedule: "0 3 1 1 *"

  nginx:
    image: $REGISTRY/nginx-server
    volumes:
      - uploads:/srv/media:ro
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
    x-routes: [shop.test/media:80]

  db:
    image: $REGISTRY/postgres
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: shop
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, shop]
      interval: 2s
      start_period: 2m

secrets:
  secret_key:
    file: secret-key.txt

volumes:
  data:
  uploads:
    x-writers: many
