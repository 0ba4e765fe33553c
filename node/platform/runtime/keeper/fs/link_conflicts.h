/*
 * When two VMs change a linked file (volume_links.h) at once, neither version includes the other.
 * This module keeps the displaced version in the volume under a second name, and reports that file
 * until a user deletes it. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_LINK_CONFLICTS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_LINK_CONFLICTS_H

#include "node/platform/runtime/keeper/fs/volume_links.h"

/* Gives the volume's file its second name. False: errno. */
bool link_conflicts_keep(int volume, const char *name);
/* Names the volume's latest displaced version once in the VM's log, and notes it for the agent. */
void link_conflicts_report(const struct volume_links *links, const struct volume_link *link,
                           int volume);

#endif
