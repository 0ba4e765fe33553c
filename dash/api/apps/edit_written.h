/* edit_written - names the written files that a destroy or a smaller count sends to the trash. */
#ifndef FLY_DASH_APPS_EDIT_WRITTEN_H
#define FLY_DASH_APPS_EDIT_WRITTEN_H

#include "dash/api/apps/edit_parts.h"

bool edit_written_is_affected(const Fly__V1__ChangeAppRequest *request);
/* Before the change, on a thread of the pool. */
void edit_written_find(struct edit *edit, const Fly__V1__AppStatus *status,
                       struct session *session);
/* When the cluster has accepted the change, and the edit has its summary. Returns an array
 * of warnings, which the caller owns. */
json_t *edit_written_describe(struct edit *edit, const Fly__V1__AppStatus *status,
                              const Fly__V1__App *after);

#endif
