/* parts - what the files of the summary share. */
#ifndef FLY_PROTO_MODEL_SUMMARY_PARTS_H
#define FLY_PROTO_MODEL_SUMMARY_PARTS_H

#include "proto/model/summary/summary.h"

struct comparison {
    const struct summary_app *before;
    const struct summary_app *after;
    enum summary_action pass; /* only entries with this action are passed on */
    summary_take *take;
    void *user;
    /* What is being compared. One of the processes may be NULL. */
    const char *service;
    const struct summary_process *was;
    const struct summary_process *is;
};

/* entry.c. Completes the entry and passes it on. */
__attribute__((format(printf, 3, 4))) void
summary_report(const struct comparison *c, struct summary_entry entry, const char *format, ...);
/* A setting with a value that anybody may see. An empty value is no setting. */
void summary_report_setting(const struct comparison *c, const char *name, const char *from,
                            const char *to);
struct summary_setting {
    const char *name;
    const char *from;
    const char *to;
};
/* The same, where the sentence needs other words than the fields that programs read. */
void summary_report_worded(const struct comparison *c, struct summary_setting stored,
                           struct summary_setting worded);
/* Whether both sides have what it takes to compare workloads. An absent process has. */
bool summary_is_deep(const struct comparison *c);
bool summary_has_name(char *const *names, size_t count, const char *name);

#define SUMMARY_ENTRY(what, of_kind, of_name)                                                      \
    ((struct summary_entry){.action = (what), .kind = (of_kind), .name = (of_name)})

/* mounts.c: volumes, mounted files and paths of the host. */
void summary_compare_mounts(const struct comparison *c);
/* settings.c: the size, the code and all other settings of a process that both sides have. */
void summary_compare_settings(const struct comparison *c);
/* network.c: a switch of the network, or of the private address of the app's name. */
void summary_compare_network(const struct comparison *c);
/* record.c: access, protection and whatever else is not part of a process. */
void summary_compare_records(const struct comparison *c);

#endif
