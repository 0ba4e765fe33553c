/*
 * removal - the steps of `flyrpc machines remove`.
 *
 *   check ─▶ drain ─▶ check ─▶ await the holders ─▶ copy its releases ─▶ stop the node ─▶ check
 *         ─▶ forget its slice ─▶ revoke ─▶ retire or clear its slice, unless forgotten
 *         ─▶ rotate the token key ─▶ uninstall
 *
 * The node gives its detached waiters to other edges when it is told to stop.
 *
 * The cluster's state says which steps are done, so the command can be repeated.
 */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_REMOVAL_H
#define FLY_CLIENT_COMMAND_CLUSTER_REMOVAL_H

#include "client/machines/removal_survey.h"
#include "client/machines/uninstall.h"

struct removal {
    /* Set by the caller, with the other members zero. */
    struct command *command;
    const char *word;
    bool only_plans;
    json_t *accepted;     /* the names of accepted losses, as the keys of an object */
    struct target target; /* with an empty destination, the machine stays as it is */

    struct removal_node node;
    struct losses losses;   /* of the last check */
    struct losses uncopied; /* releases that no other host has taken */
    bool has_warned_of_file;
    bool has_unaccepted; /* … which failed for that reason */
    bool has_changed;    /* the cluster */
    bool is_cordoned;    /* by this command, and the node still runs */
    bool has_uninstalled;
    bool lacks_stand_in; /* the command has waited in vain for a takeover of the slice */
    char
        ending[REMOVAL_SLICE_SIZE]; /* the slice that the present step forgets, clears or retires */
    bool retires;                   /* … the last of these */
    bool clears_retired;
    int code; /* not 0: a step has already shown its failure */
    enum uninstall_state installed;
    struct survey survey;
    char edges[CHOICES_LIST_SIZE]; /* without the node */
};

/* Finds the node and its losses, and changes nothing. */
enum fly_status removal_prepare(struct removal *removal, struct fly_error *error);
enum fly_status removal_run(struct removal *removal, struct fly_error *error);
void removal_fini(struct removal *removal);

static inline bool removal_accepts(const struct removal *removal, const struct loss *loss)
{
    return json_object_get(removal->accepted, loss->name) != NULL;
}

#endif
