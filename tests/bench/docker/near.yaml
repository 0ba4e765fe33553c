services:
  client: {image: "bench:1", init: true, command: sleep infinity}
  redis: {image: "bench:1", command: 'redis-server --protected-mode no --save ""'}
  web: {image: "bench:1", command: nginx -e stderr -c /etc/nginx.conf, ports: ["8080:80"]}
networks:
  default: {name: bench}
