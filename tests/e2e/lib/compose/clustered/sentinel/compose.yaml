x-sentinel: &sentinel
  image: tools:1
  depends_on: [redis1, redis2]
  command:
    - sh
    - -ec
    - |
      [ -e /data/sentinel.conf ] || cat >/data/sentinel.conf <<END
      sentinel resolve-hostnames yes
      sentinel monitor main redis1 6379 2
      sentinel down-after-milliseconds main 5000
      sentinel failover-timeout main 15000
      END
      exec redis-server /data/sentinel.conf --sentinel
services:
  redis1:
    image: tools:1
    command: redis-server --protected-mode no --dir /data --dbfilename redis1.rdb
    volumes: ["redis1:/data"]
  redis2:
    image: tools:1
    command: redis-server --protected-mode no --dir /data --dbfilename redis2.rdb --replicaof redis1 6379
    volumes: ["redis2:/data"]
    depends_on: [redis1]
  sentinel1: {<<: *sentinel, volumes: ["sentinel1:/data"]}
  sentinel2: {<<: *sentinel, volumes: ["sentinel2:/data"]}
  sentinel3: {<<: *sentinel, volumes: ["sentinel3:/data"]}
  client:
    image: tools:1
    init: true
    command: python3 -u /client.py
    volumes: ["client:/data", "./client.py:/client.py:ro"]
volumes: {redis1: {}, redis2: {}, sentinel1: {}, sentinel2: {}, sentinel3: {}, client: {}}
