/*
 * flynode - the one daemon. Subcommands: dev, init, join, run, check, accept-loss, version.
 */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/config/config.h"
#include "node/host/accept_loss.h"
#include "node/host/check.h"
#include "node/host/failpoint.h"
#include "node/join/founding.h"
#include "node/node.h"
#include "proto/base/check.h"
#include "proto/base/help.h"
#include "proto/base/program.h"

enum { EXIT_USAGE = 64, OPTION_FIRST = 0x100 };

static void die(const struct fly_error *error)
{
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
    SETTING("regions-file", OPTION_FIRST + 2, "FILE", "regions, CSV [the shipped data/regions.csv]")

#define SETTING_HOST_CORES(DEFAULT)                                                                \
    SETTING("host-cores", OPTION_FIRST + 32, "N",                                                  \
            "cores that --host offers at least; programs share those that there are [" DEFAULT     \
            "]")

#define SETTING_AGENT                                                                              \
    SETTING("runtime", OPTION_FIRST + 23, "PATH",                                                  \
            "OCI runtime of what runs in VMs [crun], or off"),                                     \
        SETTING("vm-ports", OPTION_FIRST + 24, "FROM-TO",                                          \
                "ports of this host that VMs get [20000-29999]")

#define SETTING_SLICE                                                                              \
    SETTING("slice-memory", OPTION_FIRST + 31, "SIZE",                                             \
            "memory for the records of VMs and keys [512MB]")

#define SETTING_NNG                                                                                \
    SETTING("nng", OPTION_FIRST + 25, "ADDR", "RPC for nng's REQ sockets [7405], or off")

#define SETTING_NAMES                                                                              \
    SETTING("names", OPTION_FIRST + 26, "ADDR", "VMs by name, http [127.0.0.1:7480], or off"),     \
        SETTING("names-tls", OPTION_FIRST + 27, "ADDR", "VMs by name, https [off]"),               \
        SETTING("names-hosts", OPTION_FIRST + 30, "ADDR",                                          \
                "other nodes reach VMs here, over TLS [7406; off on loopback]"),                   \
        SETTING("domain", OPTION_FIRST + 28, "D",                                                  \
                "NAME.D beside NAME.localhost; may be repeated"),                                  \
        SETTING("domain-cert", OPTION_FIRST + 29, "FILE",                                          \
                "certificate and key of --domain, PEM [as RPC's]")

#define SETTING_HTTP                                                                               \
    SETTING("http", OPTION_FIRST + 40, "ADDR", "dashboard, address and port [7403], or off"),      \
        SETTING("http-cert", OPTION_FIRST + 41, "FILE",                                            \
                "the dashboard's certificate, PEM [as RPC's]"),                                    \
        SETTING("http-key", OPTION_FIRST + 42, "FILE", "the key of --http-cert, PEM"),             \
        SETTING("http-insecure", OPTION_FIRST + 43, NULL,                                          \
                "the dashboard may be http off loopback too"),                                     \
        SETTING("ui-dir", OPTION_FIRST + 44, "DIR", "the dashboard's pages [those built in]"),     \
        SETTING("launches-per-minute", OPTION_FIRST + 45, "N",                                     \
                "launches by the dashboard, of one address [30]"),                                 \
        SETTING("vms-max", OPTION_FIRST + 46, "N",                                                 \
                "the dashboard launches only below so many VMs [0: any]"),                         \
        SETTING("autospawn", OPTION_FIRST + 47, "A,B", "start VMs here while visitors are there"), \
        SETTING("autospawn-token-file", OPTION_FIRST + 48, "FILE", "the token of --autospawn")

static error_t parse_setting(int key, char *value, struct argp_state *state)
{
    struct settings_args *args = state->input;
    struct fly_error error;

    if (key == ARGP_KEY_ARG) {
        argp_error(state, "unexpected argument '%s'", value);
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

static void parse_settings(int argc, char **argv, struct node_config *config,
                           const struct argp_option *options, struct fly_help help, const char *doc)
{
    const struct argp argp = {.options = options, .parser = parse_setting, .doc = doc};
    struct settings_args args = {.config = config, .options = options};

    (void)fly_help_parse(&argp, help, argc, argv, &args);
}

#define PRECEDENCE                                                                                 \
    "Every flag is also a setting of the environment (FLYNODE_STATE, FLYNODE_LOG_LEVEL, ...) and " \
    "of the files $XDG_CONFIG_HOME/flylight/flynode.json and /etc/flylight/flynode.json. A flag "  \
    "beats the environment, which beats a file."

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

static int run_dev(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SETTING("state", 's', "DIR", "state folder: keys and logs [.flylight/state]"),
        SETTING("machines", 'm', "FILE", "machines, CSV [the shipped data/machines.csv]"),
        SETTING_REGIONS,
        SETTING("rpc", OPTION_FIRST + 3, "ADDR", "listen here for RPC [127.0.0.1:7401]"),
        SETTING("host", OPTION_FIRST + 19, NULL,
                "bring this machine too [if programs can run here, and there is no --machines]"),
        SETTING_HOST_CORES("8"),
        SETTING("region", OPTION_FIRST + 12, "R", "where this machine stands [SIN]"),
        SETTING_SLICE,
        SETTING_AGENT,
        SETTING_NNG,
        SETTING_NAMES,
        SETTING_HTTP,
        SETTING_LOG,
        {0},
    };
    struct node_config config;
    struct config_http http;
    struct fly_error error;

    if (config_load(&config, &error) != FLY_OK) {
        die(&error);
    }
    parse_settings(argc, argv, &config, options,
                   (struct fly_help){.usual = " state machines rpc http names "},
                   "Runs peer, edge and dash in one process, on loopback, with its state in one "
                   "folder.\v" PRECEDENCE);
    take_plain_rpc(&config);
    if (config_check(&config, &http, &error) != FLY_OK) {
        die(&error);
    }
    fly_log_setup(config_log_level(&config), strcmp(config.log_format, "json") == 0);
    return node_run_dev(&config, &http);
}

static int run_run(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SETTING("state", 's', "DIR", "state folder of `flynode init` or `flynode join`"),
        SETTING("roles", OPTION_FIRST + 10, "ROLES",
                "peer, edge, dash, admit [all that it may be]"),
        SETTING("name", OPTION_FIRST + 11, "N", "this node's name [as it was admitted]"),
        SETTING("region", OPTION_FIRST + 12, "R", "where this node stands [as init or join kept]"),
        SETTING("rpc", OPTION_FIRST + 3, "ADDR", "RPC, address and port [127.0.0.1:7401]"),
        SETTING("gossip", OPTION_FIRST + 13, "ADDR",
                "gossip, UDP [the address of --rpc, port 7400]"),
        SETTING("pub", OPTION_FIRST + 14, "ADDR", "event stream [the address of --rpc, port 7402]"),
        SETTING_NNG,
        SETTING_NAMES,
        SETTING("advertise", OPTION_FIRST + 15, "ADDR", "others reach this node here"),
        SETTING("join", OPTION_FIRST + 16, "ADDR", "gossip address of a member; may be repeated"),
        SETTING("machines", 'm', "FILE", "machines that this peer brings, CSV"),
        SETTING("share", OPTION_FIRST + 17, "K/N", "only the K-th of N equal parts of --machines"),
        SETTING("regions", OPTION_FIRST + 18, "A,B", "of --machines, only those in these regions"),
        SETTING("host", OPTION_FIRST + 19, NULL, "bring the machine that this node runs on"),
        SETTING("host-reserve", OPTION_FIRST + 20, "CORES/MEMORY",
                "what --host keeps back [a tenth, at least 1 core and 1 GB]"),
        SETTING_HOST_CORES("as it has"),
        SETTING_SLICE,
        SETTING("members", OPTION_FIRST + 37, "0|3|5", "nodes that keep copies of all logs [3]"),
        SETTING("etcd", OPTION_FIRST + 33, "URL,URL",
                "keep the slice's log in an etcd of yours [that of --members]"),
        SETTING("etcd-ca", OPTION_FIRST + 34, "FILE",
                "who signed the certificates of --etcd [the system's]"),
        SETTING("etcd-cert", OPTION_FIRST + 35, "FILE", "this node's certificate for --etcd, PEM"),
        SETTING("etcd-key", OPTION_FIRST + 36, "FILE", "the key of --etcd-cert, PEM"),
        SETTING_AGENT,
        SETTING("flush-interval", OPTION_FIRST + 21, "TIME", "events are sent so often [50ms]"),
        SETTING("reads-per-second", OPTION_FIRST + 52, "N",
                "reads that one person may make [0: any]"),
        SETTING("changes-per-second", OPTION_FIRST + 53, "N",
                "changes that one person may make [0: any]"),
        SETTING("log-requests", OPTION_FIRST + 51, NULL, "a log line for each request"),
        SETTING("status", OPTION_FIRST + 50, "ADDR:PORT",
                "/livez, /readyz and /metrics here [off]"),
        SETTING("revocation", OPTION_FIRST + 49, "strict", "refuse users while no node is heard"),
        SETTING("beacon", OPTION_FIRST + 22, "on|off", "find and be found by multicast [on]"),
        SETTING_HTTP,
        SETTING_REGIONS,
        SETTING_LOG,
        {0},
    };
    static struct config_run run;
    struct node_config config;
    struct fly_error error;

    if (config_load_run(&config, &error) != FLY_OK) {
        die(&error);
    }
    parse_settings(argc, argv, &config, options,
                   (struct fly_help){"--state /var/lib/flylight --host", " state host machines "},
                   "Runs a node of a cluster that was made with `flynode init` and joined with "
                   "`flynode join`.\v" PRECEDENCE);
    if (node_check_run(&config, &run, &error) != FLY_OK) {
        die(&error);
    }
    if (failpoint_setup(&error) != FLY_OK) {
        die(&error);
    }
    fly_log_setup(config_log_level(&config), strcmp(config.log_format, "json") == 0);
    return node_run(&config, &run);
}

/* --- check --- */

static int run_check(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"state", 's', "DIR", 0, "state folder of a node that is not running", 0},
        {"json", 'j', NULL, 0, "print one JSON object a slice", 0},
        {0},
    };
    static const struct argp argp = {
        .options = options,
        .parser = check_parse,
        .doc = "Reads every log of a state folder, verifies every byte, changes nothing.\v"
               "Exit code 0: sound (a torn tail of a crash is sound, and reported). 1: damaged; "
               "file, offset and reason are named.",
    };
    struct check_args args = {.state = NULL};

    (void)fly_help_parse(&argp, (struct fly_help){.example = "--state /var/lib/flylight"}, argc,
                         argv, &args);
    return check_run(args.state, args.json);
}

static int run_version(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    (void)printf("flynode %s\n", FLY_VERSION);
    return 0;
}

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *help;
} commands[] = {
    {"dev", run_dev, "run everything in one process, on loopback"},
    {"init", init_run, "make a new cluster: keys and a join token"},
    {"join", join_run, "make this machine a node of a cluster"},
    {"run", run_run, "run a node of a cluster"},
    {"check", run_check, "verify the logs of a state folder"},
    {"accept-loss", accept_loss_run, "let a slice go on without what it lost"},
    {"version", run_version, "print the version"},
};

static int usage(FILE *out)
{
    (void)fprintf(out, "Example: flynode dev\n\nUsage: flynode COMMAND [OPTION...]\n\n");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(commands); i++) {
        (void)fprintf(out, "  %-11s %s\n", commands[i].name, commands[i].help);
    }
    (void)fprintf(out, "\n`flynode COMMAND --help` tells more.\n");
    return out == stdout ? 0 : EXIT_USAGE;
}

int main(int argc, char **argv)
{
    fly_program_begin("flynode");
    argp_err_exit_status = EXIT_USAGE;
    if (argc < 2) {
        return usage(stderr);
    }
    if (argc > 2 && strcmp(argv[1], "help") == 0) {
        static char help[] = "--help";
        argv[1] = argv[2];
        argv[2] = help;
    }
    if (strncmp(argv[1], "--help", 6) == 0 || strcmp(argv[1], "-h") == 0 ||
        strcmp(argv[1], "help") == 0) {
        return usage(stdout);
    }
    if (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0) {
        return run_version(argc, argv);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(commands); i++) {
        if (strcmp(argv[1], commands[i].name) == 0) {
            static char name[64];
            (void)snprintf(name, sizeof name, "flynode %s", commands[i].name);
            argv[1] = name;
            return commands[i].run(argc - 1, argv + 1);
        }
    }
    fly_program_say("unknown command '%s'", argv[1]);
    return usage(stderr);
}
