build:
  docker:
    web: Dockerfile
run:
  web: ./serve
