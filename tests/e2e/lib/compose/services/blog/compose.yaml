x-httpd: &httpd
  image: busybox:1
  init: true
  command: sh -c 'echo "$$ANSWER" >/tmp/index.html && exec httpd -f -p 5432 -h /tmp'

services:
  blog: # the name of the project too
    <<: *httpd
    environment: {ANSWER: blog}
    networks: [default, shared]
  db:
    <<: *httpd
    environment: {ANSWER: blog-db}

networks:
  shared: {external: true, name: shop_front}
