x-named: &named {image: "mongo:1", command: mongod --replSet named --bind_ip_all --dbpath /data}
x-plain: &plain {image: "mongo:1", command: mongod --replSet plain --bind_ip_all --dbpath /data}
services:
  mongo1: {<<: *named, volumes: ["mongo1:/data"]}
  mongo2: {<<: *named, volumes: ["mongo2:/data"]}
  mongo3: {<<: *named, volumes: ["mongo3:/data"]}
  plain1: {<<: *plain, volumes: ["plain1:/data"]}
  plain2: {<<: *plain, volumes: ["plain2:/data"]}
  client:
    image: tools:1
    init: true
    command: sleep infinity
    volumes: ["client:/data", "./client.py:/client.py:ro"]
volumes: {mongo1: {}, mongo2: {}, mongo3: {}, plain1: {}, plain2: {}, client: {}}
