/*
 * app_setting_rows - one row for each setting, with the fields of struct app_setting
 * (app_settings.h). The first argument is the function that takes a value, or NULL if the kept
 * record is all that the setting needs:
 *
 *   PROGRAM_SETTING   in client/workload/program_settings.c; it changes a program or its size
 *   DEPLOY_SETTING    in client/deploy/prepare/take_settings.c; it changes the deploy, and records
 *                     a kept option itself
 *
 * The second argument is the function in client/lib/release/effective.c that shows the value in
 * effect. With NULL, a kept setting shows its `field`, which must be a flag, a text or a list of
 * texts, or else its recorded option.
 *
 * Those three files and app_settings.c each define the macros, and include this file.
 */

/* --- the name, the place and the size --- */

PROGRAM_SETTING(take_name, NULL, .name = "name", .label = "Name", .group = SETTING_GROUP_GENERAL,
                .value_name = "NAME", .help = "Name, also used as the hostname (a-z, 0-9, -)",
                .example = "shop", .program_default = "the name of the source",
                .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS, .of_launch = true,
                .toml_key = "app", .compose_key = "name", .has_field = true,
                .not_in_apps_set = "an app cannot be renamed")
PROGRAM_SETTING(take_region, show_region, .name = "region", .label = "Region",
                .group = SETTING_GROUP_GENERAL, .value_name = "CODE",
                .help = "Region (SIN), or preferred order (SIN,NRT,any)", .example = "SIN,any",
                .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_BY_APP,
                .of_launch = true, .program_default = "any", .toml_key = "primary_region",
                .has_field = true, .removal = "use --region any")
PROGRAM_SETTING(take_count, show_count, .name = "count", .label = "Replicas",
                .group = SETTING_GROUP_RESOURCES, .value_name = "N",
                .help = "Number of replicas (at most 1000)", .example = "2", .type = SETTING_NUMBER,
                .max = 1000, .scope = SETTING_OF_MAIN_PROCESS, .kept = SETTING_KEPT_BY_APP,
                .program_default = "1", .toml_key = "processes.NAME.count", .api_name = "copies",
                .has_field = true, .not_for_compose = "set deploy.replicas in its file",
                .removal = "give another count")
PROGRAM_SETTING(take_cores, show_cores, .name = "cores", .label = "CPU cores",
                .group = SETTING_GROUP_RESOURCES, .value_name = "N",
                .help = "CPU cores to reserve: 2, 0.25, or shared", .example = "0.25",
                .type = SETTING_CORES, .scope = SETTING_OF_MAIN_PROCESS,
                .kept = SETTING_KEPT_BY_APP, .of_launch = true, .program_default = "shared",
                .toml_key = "vm.cpus", .has_field = true,
                .not_for_compose = "reserve cores with 'flyrpc scale APP/SERVICE'",
                .removal = "use --cores shared")
PROGRAM_SETTING(take_memory, show_memory, .name = "memory", .label = "Memory",
                .group = SETTING_GROUP_RESOURCES, .value_name = "SIZE",
                .help = "Memory to reserve: 6 (GB), 512MB, or shared[:LIMIT]", .example = "512MB",
                .type = SETTING_MEMORY, .scope = SETTING_OF_MAIN_PROCESS,
                .kept = SETTING_KEPT_BY_APP, .of_launch = true, .program_default = "shared",
                .toml_key = "vm.memory", .api_name = "memory_mb", .has_field = true,
                .not_for_compose = "set mem_limit or mem_reservation in its file",
                .removal = "use --memory shared")
PROGRAM_SETTING(take_arch, show_arch, .name = "arch", .label = "Architecture",
                .group = SETTING_GROUP_GENERAL, .value_name = "ARCH",
                .help = "Host architecture, such as arm64", .example = "amd64",
                .program_default = "detected", .scope = SETTING_OF_APP,
                .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
                .needs_source = true)
PROGRAM_SETTING(take_machine, NULL, .name = "machine", .label = "Machine",
                .group = SETTING_GROUP_GENERAL, .value_name = "NAME",
                .help = "Run only on this machine, for its GPU or disks; no other host takes over",
                .example = "nas", .program_default = "any", .scope = SETTING_OF_EACH_PROCESS,
                .field = "machine", .kept = SETTING_KEPT_AS_OPTION)
PROGRAM_SETTING(take_spread, NULL, .name = "spread", .label = "Spread replicas",
                .group = SETTING_GROUP_GENERAL,
                .help = "Has no effect, because the cluster always spreads replicas over the hosts",
                .type = SETTING_FLAG, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
                .kept = SETTING_KEPT_AS_OPTION,
                .not_for_compose = "the cluster places its services")
DEPLOY_SETTING(take_failover, show_failover, .name = "failover", .label = "Failover",
               .group = SETTING_GROUP_GENERAL, .value_name = "TIME|off|default",
               .help = "When to replace the replicas of a lost host", .example = "30s",
               .program_default = "default", .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
               .kept = SETTING_KEPT_BY_APP, .has_field = true, .removal = "use --failover default")
DEPLOY_SETTING(take_protect, show_protect, .name = "protect", .label = "Protection",
               .group = SETTING_GROUP_GENERAL,
               .help = "Protect the app after the deploy, as 'flyrpc protect' does",
               .type = SETTING_FLAG, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_LACKS,
               .kept = SETTING_KEPT_BY_APP, .toml_key = "protect",
               .not_in_apps_set = "use 'flyrpc protect'",
               .removal = "use 'flyrpc protect APP --off'")
DEPLOY_SETTING(take_protect_sync, show_protect_sync, .name = "protect-sync",
               .label = "Synchronous protection", .group = SETTING_GROUP_GENERAL,
               .help = "Protect the app after the deploy, as 'flyrpc protect --sync' does",
               .type = SETTING_FLAG, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_LACKS,
               .kept = SETTING_KEPT_BY_APP, .toml_key = "protect_sync",
               .not_in_apps_set = "use 'flyrpc protect --sync'",
               .removal = "use 'flyrpc protect APP --no-sync'")

/* --- the program --- */

DEPLOY_SETTING(NULL, show_command, .name = "command", .label = "Start command",
               .group = SETTING_GROUP_PROGRAM, .value_name = "PROGRAM [ARGUMENT...]",
               .help = "Run this command instead of the detected one", .example = "./server",
               .type = SETTING_WORDS, .program_default = "detected",
               .scope = SETTING_OF_MAIN_PROCESS, .field = "command", .from_image = true,
               .kept = SETTING_KEPT_AS_OPTION, .detected = true, .toml_key = "processes",
               .has_field = true, .not_for_compose = "set command in its file")
PROGRAM_SETTING(take_entrypoint, show_entrypoint, .name = "entrypoint", .label = "Entry point",
                .group = SETTING_GROUP_PROGRAM, .value_name = "PROGRAM",
                .help = "Override the image's ENTRYPOINT", .example = "/app/start.sh",
                .program_default = "the image's ENTRYPOINT", .scope = SETTING_OF_MAIN_CODE,
                .field = "command", .from_image = true, .records_file_value = true,
                .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
                .not_for_compose = "set entrypoint in its file")
PROGRAM_SETTING(
    take_pid1, show_pid1, .name = "pid1", .label = "Run as process 1",
    .group = SETTING_GROUP_PROGRAM,
    .help = "Run the image's program as process 1, as Docker does; s6-overlay needs this",
    .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_CODE, .field = "container",
    .kept = SETTING_KEPT_AS_OPTION, .of_launch = true, .program_default = "off",
    .service_default = "on", .not_for_compose = "a service is process 1 unless its file sets init")
DEPLOY_SETTING(NULL, show_worker, .name = "worker", .label = "Worker",
               .group = SETTING_GROUP_PROGRAM, .help = "Deploy a worker, which listens on no port",
               .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_PROCESS, .field = "port",
               .kept = SETTING_KEPT_AS_OPTION, .detected = true, .has_field = true,
               .not_for_compose = "a service without ports is a worker")
PROGRAM_SETTING(take_env, NULL, .name = "env", .label = "Variables", .group = SETTING_GROUP_PROGRAM,
                .value_name = "NAME[=VALUE]",
                .help = "Set an environment variable (repeatable); NAME alone passes your value",
                .type = SETTING_VARIABLES, .example = "LOG=debug", .scope = SETTING_OF_EACH_PROCESS,
                .field = "env", .of_launch = true, .toml_key = "env", .has_field = true,
                .not_for_compose = "set environment in its file",
                .not_in_apps_set = "use 'flyrpc env set'")
DEPLOY_SETTING(
    take_selection, NULL, .name = "env-file", .label = "Variable files",
    .group = SETTING_GROUP_PROGRAM, .value_name = "FILE",
    .help = "Read environment variables from a file of NAME=VALUE lines; --env takes precedence",
    .type = SETTING_LIST, .example = "production.env", .scope = SETTING_OF_APP,
    .kept = SETTING_KEPT_BY_PROJECT, .not_in_api = "it names a file on the user's computer")
DEPLOY_SETTING(take_secret, show_secret, .name = "secret", .label = "Secrets",
               .group = SETTING_GROUP_PROGRAM, .value_name = "NAME[=VALUE]",
               .help = "Set a secret, which later releases keep", .type = SETTING_VARIABLES,
               .example = "API_KEY=abc123", .scope = SETTING_OF_APP, .field = "env",
               .kept = SETTING_KEPT_BY_APP, .api_name = "secrets", .has_field = true,
               .not_in_apps_set = "use 'flyrpc secrets set'",
               .not_in_files = "everyone who can read the source could read the secret",
               .removal = "use 'flyrpc secrets unset'")
PROGRAM_SETTING(take_stop_timeout, show_stop_timeout, .name = "stop-timeout",
                .label = "Stop timeout", .group = SETTING_GROUP_PROGRAM, .value_name = "TIME",
                .help = "How long requests may take to finish, and then the program to exit, "
                        "before it is killed (default 10s)",
                .example = "30s", .program_default = "10s", .scope = SETTING_OF_EACH_PROCESS,
                .field = "stop_timeout_ms", .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION,
                .of_launch = true, .toml_key = "kill_timeout", .compose_key = "stop_grace_period")
PROGRAM_SETTING(
    take_stop_signal, show_stop_signal, .name = "stop-signal", .label = "Stop signal",
    .group = SETTING_GROUP_PROGRAM, .value_name = "SIGNAL",
    .help =
        "The signal that asks the program to exit (default: the image's STOPSIGNAL, or SIGTERM)",
    .example = "SIGINT", .program_default = "the image's STOPSIGNAL, or SIGTERM",
    .scope = SETTING_OF_MAIN_CODE, .field = "stop_signal", .only_replicas = true,
    .from_image = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
    .toml_key = "kill_signal", .compose_key = "stop_signal")
PROGRAM_SETTING(take_stop_first, NULL, .name = "stop-first", .label = "Stop first",
                .group = SETTING_GROUP_PROGRAM,
                .help = "Stop old replicas before new ones start, so each change has downtime",
                .type = SETTING_FLAG, .scope = SETTING_OF_EACH_PROCESS, .field = "stop_first",
                .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION)
PROGRAM_SETTING(take_time_zone, NULL, .name = "time-zone", .label = "Time zone",
                .group = SETTING_GROUP_PROGRAM, .value_name = "ZONE",
                .help = "Time zone of the app's schedules, such as Europe/Berlin (default UTC)",
                .example = "Europe/Berlin", .program_default = "UTC",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "time_zone",
                .kept = SETTING_KEPT_AS_OPTION)

/* --- the port and its health check --- */

PROGRAM_SETTING(take_port, show_port, .name = "port", .label = "Port",
                .group = SETTING_GROUP_NETWORK, .value_name = "PORT",
                .help = "Port that the program listens on; sets $PORT", .example = "3000",
                .type = SETTING_NUMBER, .max = 65535, .program_default = "detected, or 8080",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "port", .only_replicas = true,
                .kept = SETTING_KEPT_AS_OPTION, .of_launch = true, .needs_port = true,
                .detected = true, .toml_key = "http_service.internal_port", .has_field = true,
                .not_for_compose = "set ports in its file")
PROGRAM_SETTING(take_health, show_health, .name = "health", .label = "Health check",
                .group = SETTING_GROUP_HEALTH, .value_name = "CHECK",
                .help = "Health check: tcp (the port accepts connections; default with a port), "
                        "/PATH (an HTTP GET succeeds), none (the program is running), or any (like "
                        "tcp, but another HTTP port also counts)",
                .example = "/up", .scope = SETTING_OF_MAIN_PROCESS, .field = "health",
                .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
                .needs_port = true, .program_default = "tcp or any", .service_default = "none",
                .toml_key = "http_service.checks.path", .has_field = true)
PROGRAM_SETTING(NULL, NULL, .name = "no-healthcheck", .label = "No health check",
                .group = SETTING_GROUP_HEALTH, .help = "The same as --health none",
                .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_PROCESS, .of_launch = true,
                .alias_of = "health", .alias_value = "none", .removal = "use --unset health")
PROGRAM_SETTING(
    take_health_command, show_health_cmd, .name = "health-cmd", .label = "Check command",
    .group = SETTING_GROUP_HEALTH, .value_name = "COMMAND",
    .help =
        "Shell command that must exit with 0 in a healthy VM (default: the image's HEALTHCHECK)",
    .example = "pg_isready -q", .not_for_compose = "set healthcheck.test in its file",
    .program_default = "the image's HEALTHCHECK", .scope = SETTING_OF_MAIN_PROCESS,
    .field = "check", .only_replicas = true, .from_image = true, .kept = SETTING_KEPT_AS_OPTION,
    .of_launch = true)
PROGRAM_SETTING(take_health_header, show_health_header, .name = "health-header",
                .label = "Check headers", .group = SETTING_GROUP_HEALTH, .value_name = "HEADER",
                .help = "Add 'Name: value' to the HTTP health check (repeatable)",
                .example = "Host: shop.example.org", .type = SETTING_LIST, .needs_port = true,
                .toml_key = "http_service.checks.headers", .api_name = "health_headers",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "check", .only_replicas = true,
                .from_image = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
PROGRAM_SETTING(take_health_interval, show_health_interval, .name = "health-interval",
                .label = "Check interval", .group = SETTING_GROUP_HEALTH, .value_name = "TIME",
                .help = "Time between health checks (default 5s)", .example = "15s",
                .program_default = "5s", .service_default = "30s",
                .toml_key = "http_service.checks.interval", .compose_key = "healthcheck.interval",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "check", .only_replicas = true,
                .from_image = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
PROGRAM_SETTING(take_health_timeout, show_health_timeout, .name = "health-timeout",
                .label = "Check timeout", .group = SETTING_GROUP_HEALTH, .value_name = "TIME",
                .help = "Time limit of one health check (default 5s, or 30s for a command)",
                .example = "20s", .program_default = "5s, or 30s for a command",
                .service_default = "30s", .toml_key = "http_service.checks.timeout",
                .compose_key = "healthcheck.timeout", .scope = SETTING_OF_MAIN_PROCESS,
                .field = "check", .only_replicas = true, .from_image = true,
                .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
PROGRAM_SETTING(take_health_start_period, show_health_start_period, .name = "health-start-period",
                .label = "Start period", .group = SETTING_GROUP_HEALTH, .value_name = "TIME",
                .help = "Time after a start in which failed checks cause no restart or rollback",
                .example = "5m", .toml_key = "http_service.checks.grace_period",
                .compose_key = "healthcheck.start_period", .program_default = "none",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "check", .only_replicas = true,
                .from_image = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
PROGRAM_SETTING(take_health_retries, show_health_retries, .name = "health-retries",
                .label = "Check retries", .group = SETTING_GROUP_HEALTH, .value_name = "N",
                .help = "Consecutive failed checks that make the program unhealthy (default 3)",
                .example = "5", .type = SETTING_NUMBER, .max = HEALTH_SETTINGS_RETRIES_MAX,
                .compose_key = "healthcheck.retries", .program_default = "3",
                .scope = SETTING_OF_MAIN_PROCESS, .field = "check", .only_replicas = true,
                .from_image = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
PROGRAM_SETTING(
    take_health_restart_after, show_health_restart_after, .name = "health-restart-after",
    .label = "Restart after", .group = SETTING_GROUP_HEALTH, .value_name = "TIME|off",
    .help =
        "Restart a program that fails its checks for this long (default 30s, or 5m with a volume)",
    .example = "10m", .program_default = "30s, or 5m with a volume", .service_default = "off",
    .scope = SETTING_OF_MAIN_PROCESS, .field = "check", .only_replicas = true, .from_image = true,
    .kept = SETTING_KEPT_AS_OPTION, .of_launch = true)
DEPLOY_SETTING(take_min_uptime, NULL, .name = "min-uptime", .label = "Minimum uptime",
               .group = SETTING_GROUP_HEALTH, .value_name = "TIME",
               .help = "A rollout fails if a new replica without a health check crashes within "
                       "this time (default 5s)",
               .example = "30s", .program_default = "5s", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .records_file_value = true,
               .kept = SETTING_KEPT_AS_OPTION)
PROGRAM_SETTING(
    take_sleep, show_sleep, .name = "sleep", .label = "Sleep when idle",
    .group = SETTING_GROUP_RESOURCES, .value_name = "TIME|off",
    .help =
        "Stop the program after this time without use, such as 5m; the next connection wakes it",
    .example = "1h", .program_default = "off", .scope = SETTING_OF_MAIN_PROCESS,
    .field = "sleep_ms", .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
    .needs_port = true, .toml_key = "sleep")

/* --- the network --- */

PROGRAM_SETTING(take_http2, NULL, .name = "http2", .label = "HTTP/2",
                .group = SETTING_GROUP_NETWORK,
                .help = "The program expects HTTP/2 without TLS, as gRPC servers do",
                .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_PROCESS, .field = "http2",
                .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION, .needs_port = true,
                .toml_key = "http2")
PROGRAM_SETTING(
    take_sticky, NULL, .name = "sticky", .label = "Sticky sessions", .group = SETTING_GROUP_NETWORK,
    .help = "Send each visitor to the same replica, as Socket.IO and sessions in memory need",
    .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_PROCESS, .field = "sticky",
    .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION)
DEPLOY_SETTING(take_ports, show_publish, .name = "publish", .label = "Published ports",
               .group = SETTING_GROUP_NETWORK, .value_name = "PORT[:TARGET][/udp]",
               .help = "Accept clients at this port on every edge; repeatable",
               .example = "2222:22", .type = SETTING_LIST, .scope = SETTING_OF_MAIN_PROCESS,
               .field = "publish", .only_replicas = true, .kept = SETTING_KEPT_AS_OPTION,
               .toml_key = "publish", .not_for_compose = "set ports in its file")
PROGRAM_SETTING(take_private, NULL, .name = "private", .label = "Private",
                .group = SETTING_GROUP_NETWORK,
                .help = "Publish no name and no port; only links reach the program",
                .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_CODE, .field = "unpublished",
                .kept = SETTING_KEPT_AS_OPTION, .of_launch = true, .toml_key = "private",
                .not_for_compose = "a service without ports is private")
DEPLOY_SETTING(
    take_public, show_public, .name = "public", .label = "Public", .group = SETTING_GROUP_NETWORK,
    .help =
        "Keep the automatic ports open to everyone, even if the cluster limits them to the LAN. "
        "A domain's password then closes no name or port",
    .type = SETTING_FLAG, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_LACKS,
    .kept = SETTING_KEPT_BY_APP, .toml_key = "public", .has_field = true)
PROGRAM_SETTING(
    take_link, show_link, .name = "link", .label = "Links", .group = SETTING_GROUP_NETWORK,
    .value_name = "NAME",
    .help = "Let the program reach every TCP and UDP port of this app or VM by name, on any host "
            "(repeatable). NAME:PORT does the same",
    .example = "db", .type = SETTING_LIST, .scope = SETTING_OF_APP, .field = "links",
    .kept = SETTING_KEPT_BY_APP, .of_launch = true, .api_name = "links",
    .not_in_files = "it grants access between apps, which only the user who deploys may do",
    .removal = "use --unlink NAME")
PROGRAM_SETTING(
    take_open, NULL, .name = "open", .label = "Links from other users",
    .group = SETTING_GROUP_NETWORK, .help = "Allow links from other users' VMs, to every port",
    .type = SETTING_FLAG, .scope = SETTING_OF_MAIN_CODE, .field = "open",
    .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
    .not_in_files = "it grants access between apps, which only the user who deploys may do")
DEPLOY_SETTING(take_network, show_network, .name = "network", .label = "Network mode",
               .group = SETTING_GROUP_NETWORK, .value_name = "routed|relayed",
               .help = "Give each replica its own address, or not", .example = "relayed",
               .type = SETTING_CHOICE, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
               .field = "subnet", .only_replicas = true, .kept = SETTING_KEPT_BY_APP,
               .program_default = "routed", .removal = "use --network routed")

/* --- storage --- */

PROGRAM_SETTING(take_disk, show_disk, .name = "disk", .label = "Disk size",
                .group = SETTING_GROUP_STORAGE, .value_name = "SIZE",
                .help = "Size of the disk at /data, such as 2 (GB) or 500MB (default 1 GB)",
                .example = "5GB", .program_default = "1 GB", .scope = SETTING_OF_EACH_PROCESS,
                .field = "disk_bytes", .kept = SETTING_KEPT_AS_OPTION, .of_launch = true,
                .compose_key = "storage_opt.size")
PROGRAM_SETTING(take_volume, show_volume, .name = "volume", .label = "Volumes",
                .group = SETTING_GROUP_STORAGE, .example = "uploads:/app/uploads",
                .value_name = "NAME:/PATH[:SIZE][:ro]",
                .help = "Mount a persistent volume that outlives the VM (repeatable). Without "
                        "SIZE, it grows as needed; the mode is rw (default) or ro (read-only)",
                .type = SETTING_LIST, .scope = SETTING_OF_MAIN_PROCESS, .field = "volumes",
                .kept = SETTING_KEPT_BY_APP, .of_launch = true, .toml_key = "mounts",
                .api_name = "volumes", .has_field = true,
                .not_for_compose = "set volumes in its file", .removal = "use --unmount NAME")
PROGRAM_SETTING(take_disposable, NULL, .name = "disposable", .label = "Disposable paths",
                .group = SETTING_GROUP_STORAGE, .value_name = "PATH",
                .help = "The app can lose the files that it writes there: they cause no warning, "
                        "and do not go to the trash (repeatable)",
                .example = "/app/thumbnails", .type = SETTING_LIST,
                .scope = SETTING_OF_EACH_PROCESS, .field = "disposable",
                .kept = SETTING_KEPT_AS_OPTION)

/* --- the source and its build --- */

DEPLOY_SETTING(take_selection, NULL, .name = "file", .label = "Compose files",
               .group = SETTING_GROUP_BUILD, .value_name = "FILE",
               .help = "Deploy this Compose file; repeatable", .type = SETTING_LIST,
               .example = "compose.prod.yaml", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_BY_PROJECT, .letter = 'f',
               .toml_key = "compose_files", .api_name = "compose_files", .has_field = true)
DEPLOY_SETTING(take_selection, NULL, .name = "profile", .label = "Compose profiles",
               .group = SETTING_GROUP_BUILD, .value_name = "NAME",
               .help = "Activate a profile of the Compose file; repeatable", .type = SETTING_LIST,
               .example = "metrics", .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
               .kept = SETTING_KEPT_BY_PROJECT, .toml_key = "profiles", .api_name = "profiles",
               .has_field = true)
DEPLOY_SETTING(NULL, NULL, .name = "subdirectory", .label = "Subdirectory",
               .group = SETTING_GROUP_BUILD, .value_name = "PATH",
               .help = "Deploy this directory of the repository or archive", .example = "api",
               .program_default = "the top directory", .shown_default = "none",
               .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
               .kept = SETTING_KEPT_AS_OPTION, .needs_source = true, .toml_key = "subdirectory",
               .not_in_files = "it chooses the files to read")
DEPLOY_SETTING(NULL, NULL, .name = "submodules", .label = "Git submodules",
               .group = SETTING_GROUP_BUILD, .help = "Also clone the repository's submodules",
               .type = SETTING_FLAG, .scope = SETTING_OF_APP, .in_copy = SETTING_COPY_GETS,
               .kept = SETTING_KEPT_AS_OPTION, .needs_source = true,
               .not_in_files = "a project may not choose which other repositories are read")
DEPLOY_SETTING(take_private_submodule, NULL, .name = "private-submodule",
               .label = "Private submodules", .group = SETTING_GROUP_BUILD, .value_name = "URL",
               .help = "Use your credential for this submodule (repeatable)", .type = SETTING_LIST,
               .example = "https://git.example/acme/theme.git", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_AS_OPTION, .needs_source = true,
               .not_in_files = "a project may not choose where your credentials are used")
DEPLOY_SETTING(NULL, NULL, .name = "document-root", .label = "Document root",
               .group = SETTING_GROUP_BUILD, .value_name = "PATH",
               .help = "Serve this directory of a PHP app or a static site", .example = "public",
               .shown_default = "automatic", .program_default = "detected", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_AS_OPTION, .needs_source = true,
               .not_for_compose = "each service has an image")
DEPLOY_SETTING(NULL, show_runtime, .name = "runtime", .label = "Runtime",
               .group = SETTING_GROUP_BUILD, .value_name = "host|image",
               .help = "Use the hosts' Node.js, Python or Go, or the official image",
               .example = "host", .type = SETTING_CHOICE,
               .program_default = "host, if the hosts have the version", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_AS_OPTION, .needs_source = true,
               .not_for_compose = "each service has an image")
DEPLOY_SETTING(take_build_target, NULL, .name = "build-target", .label = "Build stage",
               .group = SETTING_GROUP_BUILD, .value_name = "STAGE",
               .help = "Build this stage of the Dockerfile", .example = "production",
               .program_default = "the last stage", .scope = SETTING_OF_APP,
               .in_copy = SETTING_COPY_GETS, .kept = SETTING_KEPT_AS_OPTION, .needs_source = true,
               .toml_key = "build.build-target", .not_for_compose = "set build.target in its file")
DEPLOY_SETTING(take_build_arg, NULL, .name = "build-arg", .label = "Build arguments",
               .group = SETTING_GROUP_BUILD, .value_name = "NAME[=VALUE]",
               .help = "Set an ARG of the Dockerfile for this deploy; repeatable",
               .type = SETTING_VARIABLES, .toml_key = "build.args", .compose_key = "build.args",
               .api_name = "build_args",
               .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(take_builder, NULL, .name = "builder", .label = "Builder",
               .group = SETTING_GROUP_BUILD, .value_name = "host|local",
               .help = "Where this deploy builds Dockerfiles [local, if this computer can]",
               .type = SETTING_CHOICE,
               .not_in_apps_set = "it is an option of a deploy from the source",
               .not_in_api = "a host builds for the cluster")
DEPLOY_SETTING(take_build_timeout, NULL, .name = "build-timeout", .label = "Build timeout",
               .group = SETTING_GROUP_BUILD, .value_name = "TIME",
               .help = "Time limit of a Dockerfile build on a host",
               .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(take_pull, NULL, .name = "pull", .label = "Pull images",
               .group = SETTING_GROUP_BUILD, .value_name = "always|missing",
               .help = "When to look up the tags of images", .type = SETTING_CHOICE,
               .has_field = true, .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(take_branch, NULL, .name = "branch", .label = "Branch", .group = SETTING_GROUP_BUILD,
               .value_name = "NAME", .help = "Git branch to deploy", .has_field = true,
               .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(take_follow, NULL, .name = "follow", .label = "Follow the branch",
               .group = SETTING_GROUP_BUILD, .value_name = "BRANCH",
               .help = "Deploy this branch whenever it changes; the cluster takes over if it can",
               .has_field = true, .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(expected_take_commit, NULL, .name = "expect-commit", .label = "Expected commit",
               .group = SETTING_GROUP_BUILD, .value_name = "HASH",
               .help = "Deploy nothing if the branch is at another commit",
               .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(expected_take_image, NULL, .name = "expect-image", .label = "Expected images",
               .group = SETTING_GROUP_BUILD, .value_name = "NAME@DIGEST",
               .help = "Deploy nothing if this tag names another image (repeatable)",
               .type = SETTING_LIST,
               .not_in_apps_set = "it is an option of a deploy from the source")
DEPLOY_SETTING(take_isolated, NULL, .name = "isolated", .label = "Isolated build",
               .group = SETTING_GROUP_BUILD,
               .help = "Clone in a VM and build nothing locally; use for untrusted URLs",
               .type = SETTING_FLAG,
               .not_in_apps_set = "it is an option of a deploy from the source",
               .not_in_api = "the cluster isolates every source")

/* --- removals --- */

DEPLOY_SETTING(take_unset, NULL, .name = "unset", .label = "Reset settings",
               .group = SETTING_GROUP_REMOVAL, .value_name = "SETTING",
               .help = "Reset a setting kept from an earlier deploy", .type = SETTING_LIST)
DEPLOY_SETTING(take_unmount, NULL, .name = "unmount", .label = "Remove volumes",
               .group = SETTING_GROUP_REMOVAL, .value_name = "VOLUME",
               .help = "Remove a volume from the app; its data stays", .type = SETTING_LIST,
               .not_for_compose = "remove the volume from its file, or else with 'flyrpc apps set'")
DEPLOY_SETTING(take_unlink, NULL, .name = "unlink", .label = "Remove links",
               .group = SETTING_GROUP_REMOVAL, .value_name = "NAME[:PORT]",
               .help = "Remove a link from the app", .type = SETTING_LIST)
DEPLOY_SETTING(take_ports, NULL, .name = "unpublish", .label = "Remove ports",
               .group = SETTING_GROUP_REMOVAL, .example = "2222", .value_name = "PORT[/udp]",
               .help = "Remove a published port from the app", .type = SETTING_LIST,
               .not_for_compose = "remove the port from its file, or else with 'flyrpc apps set'")
DEPLOY_SETTING(NULL, show_compose, .name = "compose", .label = "Compose project",
               .group = SETTING_GROUP_REMOVAL, .help = "The app is a Compose project",
               .type = SETTING_STATE, .scope = SETTING_OF_APP, .kept = SETTING_KEPT_BY_PROJECT)
DEPLOY_SETTING(NULL, show_copy, .name = "copy", .label = "Isolated copy",
               .group = SETTING_GROUP_REMOVAL,
               .help = "The app is an isolated copy from 'flyrpc backup restore --as'",
               .type = SETTING_STATE, .scope = SETTING_OF_APP, .kept = SETTING_KEPT_BY_APP,
               .not_in_apps_set = "the app's files say what returns, so only a deploy ends it")

/* --- how the command works --- */

DEPLOY_SETTING(take_plan, NULL, .name = "plan", .label = "Plan only",
               .group = SETTING_GROUP_ROLLOUT,
               .help = "Show what would be deployed, without deploying", .type = SETTING_FLAG,
               .not_in_apps_set = "it is an option of a deploy from the source",
               .not_in_api = "use POST /v1/apps/plan")
DEPLOY_SETTING(take_write_dockerfile, NULL, .name = "write-dockerfile",
               .label = "Write the Dockerfile", .group = SETTING_GROUP_BUILD,
               .help = "Save the generated Dockerfile in the directory, without deploying",
               .type = SETTING_FLAG,
               .not_for_compose = "only a single program gets a generated Dockerfile",
               .not_in_apps_set = "it is an option of a deploy from the source",
               .not_in_api = "it writes a file on the user's computer")
DEPLOY_SETTING(take_recreate, NULL, .name = "force-recreate", .label = "Restart all services",
               .group = SETTING_GROUP_ROLLOUT, .help = "Restart unchanged Compose services too",
               .type = SETTING_FLAG, .not_in_apps_set = "use 'flyrpc restart'")
DEPLOY_SETTING(take_single_host, NULL, .name = "allow-single-host", .label = "Allow a single host",
               .group = SETTING_GROUP_ROLLOUT,
               .help = "Change secrets even if no second host can store them", .type = SETTING_FLAG,
               .not_in_apps_set = "the command changes no secret")
DEPLOY_SETTING(take_downtime, NULL, .name = "allow-downtime", .label = "Allow downtime",
               .group = SETTING_GROUP_ROLLOUT,
               .help = "On a full cluster, stop the last old replica before a new one starts",
               .type = SETTING_FLAG, .has_field = true)
DEPLOY_SETTING(take_required_snapshot, NULL, .name = "require-snapshot",
               .label = "Require a snapshot", .group = SETTING_GROUP_ROLLOUT,
               .help = "Start a new image only after a snapshot of its volumes (the default)",
               .type = SETTING_FLAG, .not_in_apps_set = "the command changes no image")
DEPLOY_SETTING(take_skipped_snapshot, NULL, .name = "skip-snapshot", .label = "Skip the snapshot",
               .group = SETTING_GROUP_ROLLOUT,
               .help = "Start a new image without a snapshot of its volumes", .type = SETTING_FLAG,
               .not_in_apps_set = "the command changes no image")
DEPLOY_SETTING(take_detach, NULL, .name = "detach", .label = "Do not wait",
               .group = SETTING_GROUP_ROLLOUT,
               .help = "Return as soon as the cluster has accepted the change",
               .type = SETTING_FLAG, .not_in_api = "a request without `wait` returns at once")
