/* shape_machines_file - writes the cluster's machines file and its changes as JSON and as CSV. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_MACHINES_FILE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_MACHINES_FILE_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "fly/v1/machines_file.pb-c.h"

json_t *shape_machine_row(const Fly__V1__MachineRow *row);
json_t *shape_machines_file(const Fly__V1__ExportMachinesReply *file);
/* "add", "change", "rename" or "remove" */
const char *shape_machine_action(const Fly__V1__MachineRowChange *change);
json_t *shape_machines_applied(const Fly__V1__ApplyMachinesReply *reply, bool plan);
/* The reasons for which a file was refused, one for each of its first bad rows. */
json_t *shape_bad_rows(const Fly__V1__Refusal *refusal);

/* The columns that the CSV has only if a row of the file needs them. */
struct machines_csv_columns {
    bool devices;
    bool clean;
    bool teams;
};

/* For a page of the file. The caller frees the text. */
char *shape_machines_csv_page(const Fly__V1__ExportMachinesReply *page,
                              struct machines_csv_columns has, bool is_first);
/* Returns a text that gives the same rows when it is applied. The caller frees it. */
char *shape_machines_csv(const Fly__V1__ExportMachinesReply *file);

#endif
