name: probe
x-peer: &peer
  image: probe:1
  init: true
  command: python3 /probe/peer.py serve
services:
  main:
    <<: *peer
    networks: [front, back]
    extra_hosts: ["host.docker.internal:host-gateway"]
    volumes: ["shared:/shared", "./mounted.txt:/mounted.txt:ro"]
  server:
    <<: *peer
    init: false
    hostname: chosen
    networks: {front: {aliases: [nickname]}}
    ports: ["7000:7000"]
    volumes: ["shared:/shared"]
  web:
    <<: *peer
    networks: [front]
    deploy: {replicas: 3}
  hidden:
    <<: *peer
    networks: [back]
  doomed:
    <<: *peer
    networks: [front]
    user: "1000:1000"
    dns: 10.74.0.53
    volumes: ["shared:/shared"]
  alone:
    <<: *peer
    command: sleep infinity
    network_mode: none
  recycler:
    <<: *peer
    command: sh -c 'date +%s.%N >>/shared/runs; sleep 11; date +%s.%N >>/shared/runs'
    restart: always
    volumes: ["shared:/shared"]
  once:
    <<: *peer
    command: sh -c 'if [ -e /ran ]; then echo kept; else echo new; fi >>/shared/layers; touch /ran'
    volumes: ["shared:/shared"]
networks:
  front: {}
  back: {internal: true}
volumes:
  shared: {}
