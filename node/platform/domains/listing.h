/*
 * listing - Domains.List: this edge's records, with what all live nodes observe of them.
 */
#ifndef FLY_NODE_DOMAINS_LISTING_H
#define FLY_NODE_DOMAINS_LISTING_H

#include "node/server/method.h"

front_handler domains_serve_list;
front_handler domains_serve_report;

#endif
