/*
 * unit_records - the other records that a decision about one app of a unit (unit.h) reads. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_UNIT_RECORDS_H
#define FLY_NODE_APPS_CORE_UNIT_RECORDS_H

#include "proto/model/app/databases.h"

struct unit_records {
    const Fly__V1__App *apps[2 * DATABASES_MAX];
    size_t count;
};

/* Whether a group of the record has volumes of databases, or its protection would take some. A
 * database's own group counts too, because the database may come to belong to an app. */
bool unit_records_matter(const Fly__V1__App *app);
/* The records whose standbys depend on this one, or on which its own depend. */
void unit_records_find(const struct app_catalog *catalog, const Fly__V1__App *app,
                       struct unit_records *out);

#endif
