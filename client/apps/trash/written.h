/*
 * written - names the databases and other files that replicas have written outside any volume. When
 * a replica is removed, its host puts those files into the trash.
 */
#ifndef FLY_CLIENT_APPS_TRASH_WRITTEN_H
#define FLY_CLIENT_APPS_TRASH_WRITTEN_H

#include "client/cli/command.h"
#include "client/lib/app_output/written_text.h"

/* Asks the hosts of the app's replicas, and warns if that fails. `status` may be NULL. The caller
 * finishes `reply`, which stays empty after a failure. */
void written_find(struct command *command, const Fly__V1__AppStatus *status,
                  struct rpc_reply *reply);
/* `found` is from written_find. */
void written_warn(const struct command *command, const struct rpc_reply *found,
                  const struct written_change *change);
/* After the change: warns of the replaced replicas that had no files in `found`, but wrote some
 * before they stopped. Says nothing unless their hosts answer within a moment. */
void written_review(struct command *command, const struct rpc_reply *found,
                    const struct written_change *change);
/* Adds the files of the replicas that a planned change would replace to its summary. */
void written_plan(struct command *command, const Fly__V1__AppStatus *status, json_t *summary);
/* For `flyrpc status`. The result is as in shape_written, or JSON null if it is not known. */
json_t *written_read(struct command *command, const Fly__V1__AppStatus *status);
void written_put(struct command *command, const Fly__V1__AppStatus *status);

#endif
