/* parts - what the files of this directory share. */
#ifndef FLY_CLIENT_LIB_MAINTENANCE_PARTS_H
#define FLY_CLIENT_LIB_MAINTENANCE_PARTS_H

#include "client/lib/maintenance/maintenance.h"

/* Checks the request and the token, and fills `machines` and `subject`. */
enum fly_status maintenance_select(struct maintenance *maintenance, struct session *session,
                                   struct failure *failure);
/* NULL: the machine is not selected. */
struct maintained_machine *maintenance_find(const struct maintenance *maintenance,
                                            const char *machine);
/* Replaces the last plan. */
enum fly_status maintenance_survey(struct maintenance *maintenance, struct session *session,
                                   struct failure *failure);
/* Returns `status`. `hint` may be "". */
__attribute__((format(printf, 5, 6))) enum fly_status
maintenance_fail(struct failure *failure, enum fly_status status, Fly__V1__Reason reason,
                 const char *hint, const char *format, ...);

#endif
