/* shape_devices - the texts about devices in messages, as JSON. Each returns NULL for no devices.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_DEVICES_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_DEVICES_H

#include <jansson.h>

/* Of a row: {"gpu": 4} */
json_t *shape_device_counts(const char *counts);
/* Of a row that leaves a number out, and else NULL: {"gpu": [0, 1, 3]} */
json_t *shape_device_lists(const char *counts);
/* Of a machine: {"gpu": {"total": 4, "free": 2}} */
json_t *shape_device_shares(const char *counts, const char *free);
/* Of a VM: {"gpu": [2, 3]} */
json_t *shape_device_numbers(const char *numbers);

#endif
