version: "3"
services:
  a:
    image: x
    build: {context: ., args: [A=1, B, HOME], labels: [a=b], ssh: [default], secrets: [s], extra_hosts: ["h:1.1.1.1"], shm_size: 1m, additional_contexts: [x=../y], tags: [t], ulimits: {nofile: 3}}
    command: ""
    entrypoint: a "b c" d\ e 'f' "g\n" h;i
    environment: {T: True, O: 0755, Fl: 1.10, N: , Big: 1e3, D2: 2020-01-01, H: 0x1F, U: 1_000, Y: yes, Z: 1000000000000000000000.0, W: 100000000.0, V: 0.00001, K: 089, HOME: }
    ports: ["8000-8001:9000-9001/udp", "7000-7005:80", "[::1]:5:6", "127.0.0.1::7", 3000-3001, {target: "1", published: 2}, "80:80","80:80"]
    expose: [1, "2-3/udp"]
    volumes: [/anon, "v:/v/:nocopy,ro", "~/x:/x:rshared,cached", ".:/app", {type: bind, source: ./x, target: /b}, {type: tmpfs, target: /t, tmpfs: {size: 1m, mode: 0755}}, {type: volume, source: v, target: /w, volume: {subpath: a}}, {type: bind, source: ./x, target: /c, read_only: false, bind: {create_host_path: true}},{type: bind, source: ./x, target: /d, bind: {create_host_path: false}}]
    tmpfs: /run
    dns: 1.1.1.1
    dns_search: x
    extra_hosts: {b: "::1", a: [1.2.3.4]}
    ulimits: {nproc: "5", nofile: {soft: 1, hard: "2"}}
    sysctls: [a.b=1]
    labels: [a, b=]
    devices: [/dev/a, "/dev/b:/dev/c:r", "/dev/d:r", vendor.com/x=all]
    secrets: [s, {source: e, target: n, mode: 0400, uid: "1"}]
    configs: [c, {source: c, target: /c2, mode: "0440"}]
    healthcheck: {test: true x, interval: 90s, timeout: 1.5s, start_period: 1h, start_interval: 100ms, retries: "3"}
    stop_grace_period: 1m30s
    mem_limit: 1.5g
    memswap_limit: -1
    cpus: "0.5"
    cpu_shares: "5"
    privileged: "false"
    tty: "yes"
    init: false
    scale: 2
    group_add: [1, x]
    user: "5"
    links: [b:bb]
    depends_on: {c: {condition: service_healthy, required: false}}
    networks: {n: {aliases: [q], priority: 1}, default: }
    logging: {driver: json-file, options: {max-file: 3}}
    deploy: {mode: replicated, resources: {reservations: {cpus: .25, memory: 10M, devices: [{capabilities: [gpu], count: all}]}}, restart_policy: {condition: on-failure, delay: 5s, max_attempts: 3}, labels: [a=b], update_config: {delay: 60s}}
    x-foo: 1
  b: {image: b, environment: [Y=2], network_mode: "service:c", pull_policy: if_not_present}
  c: {image: c, healthcheck: {disable: true}, cap_add: [A], command: [], ports: [], environment: {}}
  d: {image: d, profiles: [p], volumes: ["unused:/u"]}
volumes: {v: {labels: [a=b], driver_opts: {o: 1}}, unused: , ex: {external: true}, ex2: {external: {name: z}}}
networks: {n: {external: true}, un: {}}
secrets: {s: {file: ./s}, e: {environment: HOME}}
configs: {c: {content: "a $$b ${HOME}"}}
