name: notes

services:
  web:
    build: web
    environment:
      TITLE: ${TITLE}
      PGHOST: db
      PGUSER: notes
    secrets: [db_password, api_token]
    x-routes:
      - notes.localhost:80
    ports:
      - ${PORT}:80
    depends_on:
      db:
        condition: service_healthy
    pre_start:
      - command: [sql, --file, /app/schema.sql]
    healthcheck:
      test: [CMD, busybox, wget, -q, -O, /dev/null, "http://127.0.0.1/"]
      interval: 2s
      start_period: 10s
    deploy:
      replicas: 2

  db:
    image: postgres:15
    environment:
      POSTGRES_USER: notes
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      # Over TCP: while the image initializes the database, only its Unix socket answers.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, notes]
      interval: 2s
      start_period: 60s

secrets:
  db_password:
    environment: DB_PASSWORD
  api_token:
    file: api-token.txt

volumes:
  data:
