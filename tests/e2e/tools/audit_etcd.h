/* audit_etcd - the log of a slice that moved to etcd, for the auditor: all that is there now. */
#ifndef FLY_TESTS_E2E_TOOLS_AUDIT_ETCD_H
#define FLY_TESTS_E2E_TOOLS_AUDIT_ETCD_H

#include "node/slice/journal/journal.h"

/* As journal_check. */
enum fly_status audit_etcd_read(const char *servers, const char *cluster, uint32_t tag,
                                const struct journal_visitor *visitor, void *user,
                                struct fly_error *error);

#endif
