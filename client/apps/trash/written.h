/*
 * written - names the databases and other files that replicas have written outside any volume. When
 * a replica is removed, its host puts those files into the trash.
 */
#ifndef FLY_CLIENT_APPS_TRASH_WRITTEN_H
#define FLY_CLIENT_APPS_TRASH_WRITTEN_H

#include "client/cli/command.h"
#include "fly/v1/trash.pb-c.h"

enum written_fate {
    WRITTEN_LOST,
    WRITTEN_SPARED,  /* the new release takes the files over, or declares them disposable */
    WRITTEN_COVERED, /* lost, and the new release has a volume with other files there */
};

struct written_change {
    const Fly__V1__AppStatus *status; /* from before the change */
    const Fly__V1__AppRelease *next; /* that the cluster has accepted; NULL: the app is destroyed */
    const char *vm;                  /* the only replica that is replaced; NULL: see `next` */
    json_t *summary;                 /* gets entries (client/lib/output/shape_summary.h); or NULL */
    /* NULL: all directories are lost. */
    enum written_fate (*fate)(void *user, const char *process, const Fly__V1__WrittenFiles *files,
                              const Fly__V1__WrittenDirectory *directory);
    void *user;
};

/* Asks the hosts of the app's replicas, and warns if that fails. `status` may be NULL. The caller
 * finishes `reply`, which stays empty after a failure. */
void written_find(struct command *command, const Fly__V1__AppStatus *status,
                  struct rpc_reply *reply);
/* `found` is from written_find. */
void written_warn(const struct command *command, const struct rpc_reply *found,
                  const struct written_change *change);
/* Adds the files of the replicas that a planned change would replace to its summary. */
void written_plan(struct command *command, const Fly__V1__AppStatus *status, json_t *summary);
/* For `flyrpc status`. The result is as in shape_written, or JSON null if it is not known. */
json_t *written_read(struct command *command, const Fly__V1__AppStatus *status);
void written_put(struct command *command, const Fly__V1__AppStatus *status);

#endif
