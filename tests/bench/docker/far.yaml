# The volume keeps these services on Flylight's second host.
x-far: &far {image: "bench:1", volumes: ["pin:/pin"]}
services:
  far-redis: {<<: *far, command: 'redis-server --protected-mode no --save ""'}
  far-iperf: {<<: *far, command: iperf3 --server}
  far-web: {<<: *far, command: nginx -e stderr -c /etc/nginx.conf}
volumes:
  pin: {}
networks:
  default: {name: bench}
