/* app_list - the status of all apps or of one: from records, and from VMs where there is none. */
#ifndef FLY_CLIENT_APPS_APP_LIST_H
#define FLY_CLIENT_APPS_APP_LIST_H

#include "client/apps/app_calls.h"
#include "client/cli/absent_peer.h"
#include "client/lib/app_groups.h"

enum { APP_ADDRESS_SIZE = 256 };

/* Start with {0}. */
struct app_list {
    bool with_pending;               /* the caller sets it to get apps without a release too */
    const Fly__V1__AppStatus **apps; /* ordered by name */
    size_t count;
    char missing[ABSENT_PEER_TEXT_SIZE]; /* a peer that makes the result incomplete, or "" */
    struct rpc_reply *pages;
    size_t page_count;
    struct app_groups groups;
};

/* The caller finishes `failure` and `list` after each of these three. */
enum fly_status app_list_records(struct command *command, struct app_list *list,
                                 struct failure *failure);
enum fly_status app_list_all(struct command *command, struct app_list *list,
                             struct failure *failure);
/* The list is empty if no app has the name. */
enum fly_status app_list_named(struct command *command, const char *name, struct app_list *list,
                               struct failure *failure);
void app_list_fini(struct app_list *list);

/* Whether no VM has the name. False also if the list of VMs is incomplete. `owner`, unless NULL,
 * has TOKEN_SUBJECT_SIZE bytes and gets the user whose VM has the name, or "". */
bool app_link_is_dangling(struct command *command, char *name, char *owner);

#endif
