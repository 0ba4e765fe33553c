/*
 * own_node - the settings of who told none, on the machine that founded a cluster: the node's state
 * folder has its address and its certificate, and the key that makes tokens.
 *
 * The folder is that of `flynode` without --state: $FLYNODE_STATE, "state" of flynode.json, or
 * .flylight/state here if it is the caller's own. The token goes only where the node of this folder
 * listens now. Shell.
 */
#ifndef FLY_CLIENT_OWN_NODE_H
#define FLY_CLIENT_OWN_NODE_H

#include "client/lib/config/settings.h"

/* Fills addr, and token and ca where *out has none. Leaves all as it is when there is no such
 * folder, the caller may not read it, its node does not run, or *out has another cluster's token.
 */
void own_node_settings(struct settings *out);

/* That folder, if there is one that may be looked at. */
bool own_node_folder(char out[static SETTINGS_PATH_SIZE]);

#endif
