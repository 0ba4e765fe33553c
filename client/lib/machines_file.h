/*
 * machines_file - applies and exports the cluster's machines file, for the command, the HTTP API
 * and backups. A peer reads the text and enforces every rule, so this module only moves the pages.
 */
#ifndef FLY_CLIENT_LIB_MACHINES_FILE_H
#define FLY_CLIENT_LIB_MACHINES_FILE_H

#include "client/lib/holdings.h"
#include "fly/v1/machines_file.pb-c.h"

enum { MACHINES_FILE_BYTES_MAX = 64 << 20 };

/* How much longer than another call a peer may take for a text of this size. */
int64_t machines_file_extra_ms(uint64_t size);
/* Sends the request's whole text, in parts. Finish `reply` and `failure` in every case. */
enum fly_status machines_file_apply(struct session *session,
                                    const Fly__V1__ApplyMachinesRequest *request,
                                    int64_t timeout_ms, struct rpc_reply *reply,
                                    struct failure *failure);

/* Fetches the holdings of the machines whose rows the file deletes, renames or moves to another
 * region. Cordons follow their machines, and missed bookings just end, so both are left out. */
void machines_file_find_holdings(struct holdings *out, struct session *session,
                                 const Fly__V1__ApplyMachinesReply *plan, int64_t timeout_ms);

/* Start with `= {0}`, or with only the first member. */
struct machines_export {
    bool as_csv; /* the pages have text instead of rows, unless the peer is too old for that */
    uint32_t row_count;
    Fly__V1__ExportMachinesReply file; /* with all rows, which the pages own */
    struct rpc_reply *pages;
    size_t page_count;
};

/* Reads all rows of one version. Finish `out` and `failure` in every case. */
enum fly_status machines_file_export(struct session *session, int64_t timeout_ms,
                                     struct machines_export *out, struct failure *failure);
/* The caller frees the text. */
char *machines_export_csv(const struct machines_export *export);
void machines_export_fini(struct machines_export *export);
/* FLY_OK: the export is known to be the cluster's latest file, or the cluster has none. */
enum fly_status machines_export_check(const Fly__V1__ExportMachinesReply *file,
                                      struct failure *failure);

#endif
