/* action - what a user can do about a finding or a notice. Each interface words it itself. */
#ifndef FLY_CLIENT_LIB_OUTPUT_ACTION_H
#define FLY_CLIENT_LIB_OUTPUT_ACTION_H

#include <jansson.h>

/* The names are part of the API. dash/web/src/lib/actions.ts has a page for each.
 * These have no target: */
#define ACTION_ADD_MACHINE "add_machine"
#define ACTION_BACK_UP "back_up"
#define ACTION_LIMIT_AUDIENCE "limit_audience"
#define ACTION_SET_UP_BACKUPS "set_up_backups"
#define ACTION_VIEW_BACKUPS "view_backups"
#define ACTION_VIEW_NOTIFICATIONS "view_notifications"
#define ACTION_VIEW_TRASH "view_trash"
#define ACTION_VIEW_USERS "view_users"
/* The target is an app: */
#define ACTION_PROTECT "protect"
#define ACTION_VIEW_APP "view_app"
#define ACTION_VIEW_DOMAINS "view_domains"
#define ACTION_VIEW_LOGS "view_logs"
#define ACTION_VIEW_RELEASES "view_releases"
#define ACTION_VIEW_SETTINGS "view_settings"
#define ACTION_VIEW_VOLUMES "view_volumes"
/* The target is a machine, a node or a VM: */
#define ACTION_VIEW_MACHINE "view_machine"
#define ACTION_VIEW_NODE "view_node"
#define ACTION_VIEW_VM "view_vm"

/* JSON null if `kind` is NULL or empty, or if it needs a target and `target` is. */
json_t *action_json(const char *kind, const char *target);

#endif
