#include "node/command_line.h"

#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/auth/stored_version.h"
#include "node/config/config.h"
#include "node/inventory/reload.h"
#include "node/node.h"
#include "node/slice/check.h"
#include "node/slice/failpoint.h"
#include "node/slice/out_of_memory.h"
#include "proto/base/check.h"
#include "proto/base/help.h"
#include "proto/base/log_priority.h"
#include "proto/base/program.h"
#include "proto/model/cluster_version.h"

enum { EXIT_USAGE = 64 };

void command_line_die(const struct fly_error *error)
{
    (void)fputs(fly_error_priority(), stderr);
    fly_program_say("%s", error->text);
    exit(EXIT_USAGE);
}

/* --- dev and run: every flag is a setting of the same name --- */

struct settings_args {
    struct node_config *config;
    const struct argp_option *options;
};

#define SETTING(long_name, number, arg_name, text)                                                 \
    {                                                                                              \
        .name = (long_name), .key = (number), .arg = (arg_name), .doc = (text)                     \
    }
#define SETTING_LOG                                                                                \
    SETTING("log-level", OPTION_FIRST, "LEVEL", "error, warn, info or debug [info]"),              \
        SETTING("log-format", OPTION_FIRST + 1, "FORM", "text or json [text]")
#define SETTING_REGIONS                                                                            \
    SETTING("regions-file", OPTION_FIRST + 2, "FILE",                                              \
            "regions file, CSV [the shipped data/regions.csv]")

#define SETTING_HOST_CORES                                                                         \
    SETTING("host-cores", OPTION_FIRST + 32, "N",                                                  \
            "minimum cores that --host offers; programs share the physical cores [actual count]")

#define SETTING_HOST_LABELS                                                                        \
    SETTING("host-labels", OPTION_FIRST + 140, "LABELS",                                           \
            "labels of the machine that --host adds, such as gpu=a100,ssd")

#define SETTING_AGENT                                                                              \
    SETTING("runtime", OPTION_FIRST + 23, "PATH", "OCI runtime for VM containers [crun], or off"), \
        SETTING("host-access", OPTION_FIRST + 92, "FILE",                                          \
                "what VMs may use of this host [/etc/flylight/host-access.json]"),                 \
        SETTING("builder", OPTION_FIRST + 170, "auto|buildah|off|IMAGE",                           \
                "what builds Dockerfiles on this host [auto]"),                                    \
        SETTING("outbound", OPTION_FIRST + 120, "nat|slirp",                                       \
                "outbound IPv4 of replicas: the kernel's NAT, or slirp4netns [slirp]"),            \
        SETTING("vm-ports", OPTION_FIRST + 24, "FROM-TO", "host port range for VMs [20000-29999]")

#define SETTING_SLICE                                                                              \
    SETTING("slice-memory", OPTION_FIRST + 31, "SIZE",                                             \
            "memory limit for VM and key records [512MB]")

#define SETTING_GRPC                                                                               \
    SETTING("grpc", OPTION_FIRST + 63, "ADDR", "gRPC listen address [7408], or off")

#define SETTING_NNG                                                                                \
    SETTING("nng", OPTION_FIRST + 25, "ADDR", "RPC listener for nng REQ sockets [7405], or off"),  \
        SETTING("events-pub", OPTION_FIRST + 60, "URL",                                            \
                "publish events on an nng PUB socket at ipc:///PATH [off]")

#define SETTING_TRAFFIC                                                                            \
    SETTING("placement-transport", OPTION_FIRST + 61, "NAME",                                      \
            "transport of an edge's calls to slice owners: nng or socket [nng]"),                  \
        SETTING("flush-interval", OPTION_FIRST + 21, "TIME",                                       \
                "interval between event batches [50ms]"),                                          \
        SETTING("reads-per-second", OPTION_FIRST + 52, "N",                                        \
                "read rate limit per user [0: no limit]"),                                         \
        SETTING("changes-per-second", OPTION_FIRST + 53, "N",                                      \
                "write rate limit per user [0: no limit]")

#define SETTING_NAMES                                                                              \
    SETTING("names", OPTION_FIRST + 26, "ADDR", "HTTP proxy to VMs [ports 80, 7480], or off"),     \
        SETTING("names-tls", OPTION_FIRST + 27, "ADDR",                                            \
                "HTTPS proxy to VMs [443, for domains], or off"),                                  \
        SETTING("names-hosts", OPTION_FIRST + 30, "ADDR",                                          \
                "TLS listener for VM traffic from other nodes [7406; off on loopback]"),           \
        SETTING("domain", OPTION_FIRST + 28, "D",                                                  \
                "serve NAME.D as well as NAME.localhost; may be repeated"),                        \
        SETTING("domain-cert", OPTION_FIRST + 29, "FILE",                                          \
                "certificate and key for --domain, PEM [same as RPC]")

#define SETTING_DOMAINS                                                                            \
    SETTING("acme-server", OPTION_FIRST + 78, "URL",                                               \
            "ACME directory for the certificates of domains [Let's Encrypt], or off"),             \
        SETTING("acme-ca", OPTION_FIRST + 79, "FILE",                                              \
                "CA certificates that verify --acme-server [the system's]"),                       \
        SETTING("acme-email", OPTION_FIRST + 80, "ADDRESS",                                        \
                "contact of the ACME account [hostmaster@ its first domain]"),                     \
        SETTING("acme-resolvers", OPTION_FIRST + 81, "A,B",                                        \
                "DNS servers for DNS-01 look-ups [the system's]"),                                 \
        SETTING("acme-dns-check", OPTION_FIRST + 82, "on|off",                                     \
                "wait until the authoritative servers have a DNS-01 record [on]"),                 \
        SETTING("trusted-proxies", OPTION_FIRST + 83, "A,B",                                       \
                "addresses or networks of proxies that may pass the client's address"),            \
        SETTING("lan-networks", OPTION_FIRST + 98, "A,B",                                          \
                "public networks that may also use .local and .localhost names"),                  \
        SETTING("proxy-protocol", OPTION_FIRST + 84, NULL,                                         \
                "require the PROXY protocol from --trusted-proxies")

#define SETTING_HTTP                                                                               \
    SETTING("http", OPTION_FIRST + 40, "ADDR", "dashboard listen address [7403], or off"),         \
        SETTING("http-cert", OPTION_FIRST + 41, "FILE",                                            \
                "dashboard certificate, PEM [same as RPC]"),                                       \
        SETTING("http-key", OPTION_FIRST + 42, "FILE", "private key for --http-cert, PEM"),        \
        SETTING("http-insecure", OPTION_FIRST + 43, NULL,                                          \
                "allow a plain HTTP dashboard outside loopback"),                                  \
        SETTING("ui-dir", OPTION_FIRST + 44, "DIR", "dashboard static files [built in]"),          \
        SETTING("release-dir", OPTION_FIRST + 131, "DIR",                                          \
                "release that the dashboard offers, or off [/var/cache/flylight/release]"),        \
        SETTING("launches-per-minute", OPTION_FIRST + 45, "N",                                     \
                "dashboard launches per client address [30, without reservations]"),               \
        SETTING("vms-max", OPTION_FIRST + 46, "N",                                                 \
                "VM count at which the dashboard stops launching [0: no limit]"),                  \
        SETTING("autospawn", OPTION_FIRST + 47, "A,B",                                             \
                "launch VMs in these regions while the dashboard has visitors"),                   \
        SETTING("autospawn-token-file", OPTION_FIRST + 48, "FILE",                                 \
                "file with the token for --autospawn")

static error_t parse_setting(int key, char *value, struct argp_state *state)
{
    struct settings_args *args = state->input;
    struct fly_error error;

    if (key == ARGP_KEY_ARG) {
        argp_error(state, "unexpected argument '%.16s%s'", value, /* it may be a token */
                   strlen(value) > 16 ? "..." : "");
        return 0;
    }
    for (const struct argp_option *o = args->options; o->name != NULL; o++) {
        if (o->key == key) {
            if (config_set(args->config, o->name, value != NULL ? value : "on", &error) != FLY_OK) {
                argp_error(state, "%s", error.text);
            }
            return 0;
        }
    }
    return ARGP_ERR_UNKNOWN;
}

void command_line_settings(int argc, char **argv, struct node_config *config,
                           const struct argp_option *options, struct fly_help help, const char *doc)
{
    const struct argp argp = {.options = options, .parser = parse_setting, .doc = doc};
    struct settings_args args = {.config = config, .options = options};

    (void)fly_help_parse(&argp, help, argc, argv, &args);
}

#define PRECEDENCE                                                                                 \
    "Every flag can also be set as an environment variable (FLYNODE_STATE, FLYNODE_LOG_LEVEL, "    \
    "...) or in $XDG_CONFIG_HOME/flylight/flynode.json or /etc/flylight/flynode.json. Flags "      \
    "override the environment, which overrides files."

/* It is on loopback in any case, so nobody needs to write tcp:// or a number for it. */
static void take_plain_rpc(struct node_config *config)
{
    static const char local[] = "localhost";
    const char *told = config->rpc;
    struct config_address address;
    char numeric[CONFIG_TEXT_SIZE];
    char plain[CONFIG_ADDRESS_TEXT_SIZE];

    told += strncmp(told, "tcp://", 6) == 0 ? 6 : 0;
    bool named = strncmp(told, local, sizeof local - 1) == 0;
    (void)snprintf(numeric, sizeof numeric, "%s%s", named ? "127.0.0.1" : "",
                   told + (named ? sizeof local - 1 : 0));
    if (strstr(numeric, "://") == NULL &&
        config_address_parse(numeric, CONFIG_RPC_PORT, &address)) {
        config_address_format(address.host, address.port, plain);
        (void)snprintf(config->rpc, sizeof config->rpc, "tcp://%s", plain);
    }
}

int command_line_dev(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SETTING("state", 's', "DIR", "directory for keys and logs [.flylight/state]"),
        SETTING("machines", 'm', "FILE", "machines, CSV [the shipped data/machines.csv]"),
        SETTING_REGIONS,
        SETTING("rpc", OPTION_FIRST + 3, "ADDR", "RPC listen address [127.0.0.1:7401]"),
        SETTING("host", OPTION_FIRST + 19, NULL,
                "add this machine as a host [on if it can run programs and --machines is not set]"),
        SETTING_HOST_CORES,
        SETTING_HOST_LABELS,
        SETTING("region", OPTION_FIRST + 12, "R", "region of this machine [SIN]"),
        SETTING_SLICE,
        SETTING_AGENT,
        SETTING_GRPC,
        SETTING_NNG,
        SETTING_NAMES,
        SETTING_DOMAINS,
        SETTING_HTTP,
        SETTING_LOG,
        {0},
    };
    struct node_config config;
    struct config_http http;
    struct fly_error error;

    if (config_load(&config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    command_line_settings(argc, argv, &config, options,
                          (struct fly_help){.usual = " state machines rpc http names "},
                          "Runs peer, edge and dash in one process, on loopback, with one state "
                          "directory.\v" PRECEDENCE);
    take_plain_rpc(&config);
    if (config_check(&config, &http, &error) != FLY_OK) {
        command_line_die(&error);
    }
    fly_log_setup(config_log_level(&config), strcmp(config.log_format, "json") == 0);
    return node_run_dev(&config, &http);
}

static int check_and_run(struct node_config *config)
{
    static struct config_run run;
    struct fly_error error;

    if (config_check_log(config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    fly_log_setup(config_log_level(config), strcmp(config->log_format, "json") == 0);
    const enum fly_status status = node_check_run(config, &run, &error);
    if (status == FLY_UNAVAILABLE) { /* not a usage error, so that systemd tries again */
        fly_log_error("node.refused", F_STR("error", error.text));
        return 1;
    }
    if (status != FLY_OK || failpoint_setup(&error) != FLY_OK) {
        command_line_die(&error);
    }
    return node_run(config, &run);
}

int command_line_run(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SETTING("state", 's', "DIR", "state directory from `flynode init` or `flynode join`"),
        SETTING("roles", OPTION_FIRST + 10, "ROLES", "peer, edge, dash, admit [all granted roles]"),
        SETTING("name", OPTION_FIRST + 11, "N", "node name [as set by init or join]"),
        SETTING("region", OPTION_FIRST + 12, "R", "region of this node [as set by init or join]"),
        SETTING("rpc", OPTION_FIRST + 3, "ADDR", "RPC listen address [127.0.0.1:7401]"),
        SETTING("gossip", OPTION_FIRST + 13, "ADDR",
                "gossip, UDP [the address of --rpc, port 7400]"),
        SETTING("pub", OPTION_FIRST + 14, "ADDR", "event stream [the address of --rpc, port 7402]"),
        SETTING_GRPC,
        SETTING_NNG,
        SETTING_NAMES,
        SETTING_DOMAINS,
        SETTING("advertise", OPTION_FIRST + 15, "ADDR",
                "IP address or host name at which other nodes reach this node, or auto[:IP] to "
                "follow this machine's address; it is remembered"),
        SETTING("join", OPTION_FIRST + 16, "ADDR", "gossip address of a member; may be repeated"),
        SETTING("machines", 'm', "FILE", "machines that this peer owns, CSV, or off"),
        SETTING("share", OPTION_FIRST + 17, "K/N",
                "use only the K-th of N equal parts of --machines"),
        SETTING("regions", OPTION_FIRST + 18, "A,B", "use only these regions of --machines"),
        SETTING("host", OPTION_FIRST + 19, NULL, "add this machine as a host for VMs"),
        SETTING("host-reserve", OPTION_FIRST + 20, "CORES/MEMORY",
                "capacity that --host reserves for the system [a tenth, at least 1 core and 1 GB]"),
        SETTING_HOST_CORES,
        SETTING_HOST_LABELS,
        SETTING_SLICE,
        SETTING("members", OPTION_FIRST + 37, "0|3|5", "number of managed etcd members [3]"),
        SETTING("etcd", OPTION_FIRST + 33, "URL,URL",
                "store the slice's log in an external etcd [the managed etcd]"),
        SETTING("etcd-ca", OPTION_FIRST + 34, "FILE", "CA certificates for --etcd [system CAs]"),
        SETTING("etcd-cert", OPTION_FIRST + 35, "FILE", "client certificate for --etcd, PEM"),
        SETTING("etcd-key", OPTION_FIRST + 36, "FILE", "private key for --etcd-cert, PEM"),
        SETTING_AGENT,
        SETTING_TRAFFIC,
        SETTING("log-requests", OPTION_FIRST + 51, NULL, "log every request"),
        SETTING("status", OPTION_FIRST + 50, "ADDR:PORT",
                "listen address for /livez, /readyz and /metrics [off]"),
        SETTING("revocation", OPTION_FIRST + 49, "strict",
                "reject user requests while no other node is reachable"),
        SETTING("beacon", OPTION_FIRST + 22, "on|off", "discover nodes by multicast [on]"),
        SETTING("mdns", OPTION_FIRST + 85, "on|off", "publish apps as NAME.local on the LAN [on]"),
        SETTING("floating-address", OPTION_FIRST + 86, "IP",
                "IPv4 address that one of the edges with this setting holds"),
        SETTING_HTTP,
        SETTING_REGIONS,
        SETTING_LOG,
        {0},
    };
    struct node_config config;
    struct fly_error error;

    if (config_load_run(&config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    command_line_settings(
        argc, argv, &config, options,
        (struct fly_help){.example = "--state /var/lib/flylight --host",
                          .usual = " state host machines "},
        "Runs a cluster node that was set up with `flynode init` or `flynode join`.\v" PRECEDENCE);
    return check_and_run(&config);
}

int command_line_reload(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SETTING("state", 's', "DIR", "state directory of the running node"),
        {0},
    };
    struct node_config config;
    struct fly_error error;

    if (config_load_run(&config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    command_line_settings(
        argc, argv, &config, options, (struct fly_help){.example = "--state /var/lib/flylight"},
        "Makes a running node read its machines and regions files again.\vExit code 0: "
        "the node has accepted the files. 1: it has not, and the cause is printed.");
    if (reload_request(config.state, &error) != FLY_OK) {
        (void)fputs(fly_error_priority(), stderr);
        fly_program_say("%s", error.text);
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

/* --- check --- */

int command_line_check(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"state", 's', "DIR", 0, "state directory of a stopped node", 0},
        {"json", 'j', NULL, 0, "print one JSON object per slice", 0},
        {0},
    };
    static const struct argp argp = {
        .options = options,
        .parser = check_parse,
        .doc = "Verifies every byte of the logs in a state directory without changing them.\vExit "
               "code 0: the logs are sound (a torn tail left by a crash is reported, but is not "
               "damage). 1: a log is damaged; the file, offset and reason are printed.",
    };
    struct check_args args = {.state = NULL};

    (void)fly_help_parse(&argp, (struct fly_help){.example = "--state /var/lib/flylight"}, argc,
                         argv, &args);
    return check_run(args.state, args.json);
}

/* --- version --- */

struct version_args {
    bool cluster;
    const char *state;
};

static error_t version_parse(int key, char *value, struct argp_state *state)
{
    struct version_args *args = state->input;

    if (key == 'c') {
        args->cluster = true;
    } else if (key == 's') {
        args->state = value;
    } else if (key == ARGP_KEY_END && args->state != NULL && !args->cluster) {
        argp_error(state, "--state needs --cluster");
    } else {
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

/* Takes no lock, so the node may be running. */
static int print_cluster_version(const char *state)
{
    struct folder folder = folder_part(state);
    struct stat directory;
    char text[SOFTWARE_TEXT_SIZE];
    /* Only the directory's owner reads its files. */
    const bool is_node = fstat(folder.fd, &directory) == 0 && seteuid(directory.st_uid) == 0 &&
                         folder_has(&folder, "cluster.json");

    if (is_node) {
        (void)puts(software_format(cluster_version_effective(stored_version_read(&folder)), text));
    } else {
        fly_program_say("%s has no node, or belongs to another user", state);
    }
    folder_close(&folder);
    return is_node ? EXIT_SUCCESS : EXIT_FAILURE;
}

int command_line_version(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"cluster", 'c', NULL, 0, "print the cluster's version, as this node has stored it", 0},
        {"state", 's', "DIR", 0, "state directory of the node, for --cluster", 0},
        {0},
    };
    static const struct argp argp = {
        .options = options, .parser = version_parse, .doc = "Prints the version of flynode."};
    struct version_args args = {.cluster = false};
    struct node_config config;
    struct fly_error error;

    (void)fly_help_parse(&argp, (struct fly_help){.example = "--cluster"}, argc, argv, &args);
    if (!args.cluster) {
        (void)printf("flynode %s\n", FLY_VERSION);
        return EXIT_SUCCESS;
    }
    if (args.state == NULL && config_load_run(&config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    return print_cluster_version(args.state != NULL ? args.state : config.state);
}

static int usage(const struct node_command *commands, FILE *out)
{
    (void)fprintf(out, "Example: flynode dev\n\nUsage: flynode COMMAND [OPTION...]\n\n");
    for (size_t i = 0; commands[i].name != NULL; i++) {
        (void)fprintf(out, "  %-11s %s\n", commands[i].name, commands[i].help);
    }
    (void)fprintf(out, "\nRun `flynode COMMAND --help` for more information.\n");
    return out == stdout ? 0 : EXIT_USAGE;
}

int command_line_main(const struct node_command *commands, int argc, char **argv)
{
    out_of_memory_catch();
    argp_err_exit_status = EXIT_USAGE;
    if (argc < 2) {
        return usage(commands, stderr);
    }
    if (argc > 2 && strcmp(argv[1], "help") == 0) {
        static char help[] = "--help";
        argv[1] = argv[2];
        argv[2] = help;
    }
    if (strncmp(argv[1], "--help", 6) == 0 || strcmp(argv[1], "-h") == 0 ||
        strcmp(argv[1], "help") == 0) {
        return usage(commands, stdout);
    }
    if (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0) {
        return command_line_version(1, argv);
    }
    for (size_t i = 0; commands[i].name != NULL; i++) {
        if (strcmp(argv[1], commands[i].name) == 0) {
            static char name[64];
            (void)snprintf(name, sizeof name, "flynode %s", commands[i].name);
            argv[1] = name;
            return commands[i].run(argc - 1, argv + 1);
        }
    }
    fly_program_say("unknown command '%.16s'", argv[1]);
    return usage(commands, stderr);
}
