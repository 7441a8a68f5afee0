services:
  web:
    build: .
    init: true
    x-routes: [hello.test:8000]
    deploy:
      replicas: 3
