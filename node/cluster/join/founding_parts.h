/*
 * founding_parts - what `flynode init` and `flynode join` share. Nobody else includes it.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_FOUNDING_PARTS_H
#define FLY_NODE_CLUSTER_JOIN_FOUNDING_PARTS_H

#include <argp.h>
#include <jansson.h>
#include <stdio.h>

#include "node/cluster/join/join.h"
#include "proto/base/time.h"
#include "proto/model/invite.h"

enum { FOUNDING_NEXT_SIZE = 8704 };

/* The state folder: `told` by --state, or an absolute one of the settings; else argp_error. */
const char *founding_state(struct argp_state *state, const char *told);

/* The Debian package's service runs a node in one folder, as that folder's owner. */
struct founding_service {
    bool owned;   /* it is that folder, and root makes a node in it */
    bool systemd; /* the service can be started */
    bool start;   /* and shall be */
};

/* What both are told: 's', 'n', 'r' and these keys. Those of one of them begin at OPTION_OWN. */
enum {
    OPTION_JSON = 0x100,
    OPTION_NO_START,
    OPTION_HOST,
    OPTION_ADVERTISE,
    OPTION_MACHINES,
    OPTION_SHARE,
    OPTION_REGIONS,
    OPTION_REGIONS_FILE,
    OPTION_OWN
};
/* clang-format off */
#define FOUNDING_INVENTORY_OPTIONS                                                                 \
    {"machines", OPTION_MACHINES, "FILE", 0, "machines that this peer owns, CSV", 0},              \
    {"share", OPTION_SHARE, "K/N", 0, "use only the K-th of N equal parts of --machines", 0},      \
    {"regions", OPTION_REGIONS, "A,B", 0, "use only these regions of --machines", 0},              \
    {"regions-file", OPTION_REGIONS_FILE, "FILE", 0, "regions, CSV [the shipped regions.csv]", 0}
/* clang-format on */

struct founding_args {
    const char *state;
    struct node_settings settings;
    struct node_config inventory; /* only the options above, as they were typed */
    bool json;
    bool no_start;
};
/* argp_error on what makes no sense; ARGP_ERR_UNKNOWN: it is no flag of both. */
error_t founding_parse(int key, const char *value, struct argp_state *state,
                       struct founding_args *args);

/* Sets the advertised address in *settings to an IP address, or to a host name with its present
 * address. argp_error, which names `option`, if `text` is neither. */
void founding_take_address(struct argp_state *state, const char *option, const char *text,
                           struct node_settings *settings);
/* Tells standard error if the address is translated or was guessed. */
void founding_say_address(const struct node_settings *settings);

/* Completes args->settings with the inventory's options. argp_error if they do not fit together. */
void founding_take_inventory(struct argp_state *state, struct founding_args *args, uint32_t roles);
/* After founding_begin: reads the inventory's files as the node will, before anything is created.
 */
enum fly_status founding_check_inventory(const struct founding_args *args,
                                         const struct founding_service *service,
                                         struct fly_error *error);
/* Whether the printed steps make a peer with these settings a host. */
bool founding_suggests_host(const struct node_settings *settings);

/* In that folder root acts as its owner from here to founding_end. FAILED_PRECONDITION: it is that
 * folder, and we are neither its owner nor root. */
enum fly_status founding_begin(const char *dir, bool no_start, struct founding_service *out,
                               struct fly_error *error);
/* "sudo " if the user has run this command with sudo, or else "". */
const char *founding_sudo(void);
/* Prints the name of one of our programs, with its directory if $PATH lacks that. */
void founding_put_program(FILE *out, const char *name);
/* The command that a person types next on this machine. */
void founding_next(const struct founding_service *service, const char *dir, bool host,
                   char out[static FOUNDING_NEXT_SIZE]);
/* Starts the service, which takes the folder: it must be closed. The exit code. */
int founding_end(const struct founding_service *service);

/* A word with which the founder signs in from anywhere, as admin, once (proto/model/invite.h). */
enum fly_status founding_invite(const struct identity *identity, const char *edge, int64_t now_ms,
                                char out[static INVITE_TEXT_MAX], struct fly_error *error);

/* Says what was wrong; the exit code. */
int founding_fail(enum fly_status status, const struct fly_error *error);
/* An object with what is said of a node that was made. */
json_t *founding_json(const struct identity *identity, const char *state);
void founding_put(json_t *object, const char *name, json_t *value);
json_t *founding_roles(uint32_t roles);
/* Prints and frees it. */
void founding_print(json_t *root);

#endif
