/* setting_field - the field of a Workload that a row of the table of settings names. */
#ifndef FLY_CLIENT_LIB_SETTING_FIELD_H
#define FLY_CLIENT_LIB_SETTING_FIELD_H

#include "client/lib/app_settings.h"
#include "fly/v1/common.pb-c.h"

/* Both do nothing for a row without a field. `to` borrows texts, lists and messages from `from`. */
void setting_field_copy(const struct app_setting *setting, Fly__V1__Workload *to,
                        const Fly__V1__Workload *from);
void setting_field_clear(const struct app_setting *setting, Fly__V1__Workload *workload);

#endif
