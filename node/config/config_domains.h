/*
 * config_domains - the settings for ACME, and for a trusted proxy in front of the edge.
 */
#ifndef FLY_NODE_CONFIG_CONFIG_DOMAINS_H
#define FLY_NODE_CONFIG_CONFIG_DOMAINS_H

#include "node/config/config.h"

/* Part of both checks. Afterwards, config_next_part splits the two lists into valid addresses. */
enum fly_status config_check_domains(const struct node_config *c, struct fly_error *error);

#endif
