/* preflight - judges whether a machine can be a host, and names each cause with its fix. Pure. */
#ifndef FLY_CLIENT_MACHINES_PREFLIGHT_H
#define FLY_CLIENT_MACHINES_PREFLIGHT_H

#include "client/machines/facts.h"
#include "client/machines/ports.h"

#define PREFLIGHT_CHECKS "systemd,kernel,cgroups,memory,disk,clock,ports,network,apt"

struct findings {
    json_t *list;        /* of {check, level: "problem" or "warning", cause, fix} */
    const char *skipped; /* checks whose problems are only warnings, with commas between */
    size_t problems;
};

enum finding_level { FINDING_WARNING, FINDING_PROBLEM };

__attribute__((format(printf, 5, 6))) void findings_add(struct findings *findings,
                                                        const char *check, enum finding_level level,
                                                        const char *fix, const char *cause, ...);
bool findings_have_problem(const struct findings *findings, const char *check);
/* Whether `check` is one of the comma-separated `list`. */
bool preflight_lists(const char *list, const char *check);

/* All that needs only the machine's own facts. */
void preflight_machine(const json_t *facts, struct findings *findings);
void preflight_disk_space(const json_t *facts, bool is_upgrade, struct findings *findings);
/* The facts were taken between these two readings of the clock of `reference`. */
void preflight_clock(const json_t *facts, int64_t before_ms, int64_t after_ms,
                     const char *reference, struct findings *findings);

/* The result of probing the ports of `to`. */
struct path_report {
    const char *from;
    const char *to;
    const char *address;
    struct port_list ports;
    const char *firewall;  /* the fact of `to`; "": none is known */
    const json_t *exposed; /* likewise; may be NULL */
    bool is_translated;    /* the address is on no interface of `to` */
    bool has_route;        /* some other port of the address answers */
};
/* Adds a finding unless all ports are open. */
void preflight_path(const struct path_report *path, enum finding_level level,
                    struct findings *findings);

#endif
