/*
 * attached - the volumes and links of an app, which a new release keeps until the user removes
 * them.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_ATTACHED_H
#define FLY_CLIENT_DEPLOY_KEPT_ATTACHED_H

#include <jansson.h>

#include "client/workload/program.h"

struct attached {
    const char *app;
    json_t *unmount;     /* the values of --unmount; may be NULL */
    json_t *unlink;      /* the values of --unlink; may be NULL */
    size_t flag_volumes; /* the program's first volumes are from --volume, the rest from a file */
    json_t *kept;        /* output: "--volume data:/data" and so on are appended */
    json_t *notes;       /* output: a line for each volume that is unmounted */
};

/* Adds those of `previous` to program->volumes and program->links, and borrows them. Calls
 * command_usage for a removal that matches nothing, and for a conflict. */
void attached_keep(const struct attached *a, struct program *program,
                   const Fly__V1__Workload *previous);
/* The same for the links alone. */
void attached_keep_links(const struct attached *a, struct vm_links *links,
                         const Fly__V1__Workload *previous);
/* Gives `w` the links of `from` that it lacks, and returns whether there were any. `w` then borrows
 * all its links from `links`, which must be empty. */
bool attached_add_links(Fly__V1__Workload *w, const Fly__V1__Workload *from,
                        struct vm_links *links);
/* For a rollback: adds those of `current` to program->workload, an earlier release. Where both have
 * a volume at one path, the earlier volume returns, and `notes` says so. */
void attached_keep_in_rollback(struct program *program, const Fly__V1__Workload *current,
                               json_t *kept, json_t *notes);

#endif
