/* host_arch - the CPU architecture for which images are chosen and built. */
#ifndef FLY_CLIENT_WORKLOAD_HOST_ARCH_H
#define FLY_CLIENT_WORKLOAD_HOST_ARCH_H

#include "client/cli/command.h"

/* The most common architecture among the cluster's hosts. NULL: use this machine's, because a host
 * has it too, or because the hosts are unknown. Asks the cluster only once. */
const char *host_arch_find(struct command *command);
/* From now on, the choice among the images of an index follows the processors of the hosts. */
void host_arch_guide_images(struct command *command);

#endif
