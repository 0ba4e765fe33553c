/*
 * written_text - describes the files that replicas have written outside any volume, for both
 * `flyrpc` and the HTTP API. Each `told` has predicted entries of the trash, and may be NULL.
 */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_WRITTEN_TEXT_H
#define FLY_CLIENT_LIB_APP_OUTPUT_WRITTEN_TEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/trash.pb-c.h"

#define WRITTEN_UNKNOWN                                                                            \
    "it is not known whether a replica has written files that no volume keeps: `flyrpc trash "     \
    "list` shows them after the replica has stopped"

enum written_fate {
    WRITTEN_LOST,
    WRITTEN_SPARED,  /* the new release takes the files over, or declares them disposable */
    WRITTEN_COVERED, /* lost, and the new release has a volume with other files there */
};

struct written_change {
    const Fly__V1__AppStatus *status; /* from before the change */
    const Fly__V1__AppRelease *next; /* that the cluster has accepted; NULL: the app is destroyed */
    const char *vm;                  /* the only replica that is replaced; NULL: see `next` */
    /* Not NULL: only the replicas with one of these volumes are replaced, on another host. */
    char *const *moved_volumes;
    size_t moved_volume_count;
    json_t *summary; /* gets entries (client/lib/output/shape_summary.h); or NULL */
    /* NULL: all directories are lost. */
    enum written_fate (*fate)(void *user, const char *process, const Fly__V1__WrittenFiles *files,
                              const Fly__V1__WrittenDirectory *directory);
    void *user;
};

/* A host of the app's replicas that has not answered; NULL: there is none. */
const char *written_text_silent_host(const Fly__V1__TrashReply *told,
                                     const Fly__V1__AppStatus *status);
/* Returns an array of warnings and advice, which the caller owns. */
json_t *written_text_of_change(const Fly__V1__TrashReply *told,
                               const struct written_change *change);
/* Adds the files of the replicas that a planned change would replace to its summary. */
void written_text_add_to_plan(const Fly__V1__TrashReply *told, const Fly__V1__AppStatus *status,
                              json_t *summary);
void written_text_put_status(FILE *out, const Fly__V1__TrashReply *told,
                             const Fly__V1__AppStatus *status);

#endif
