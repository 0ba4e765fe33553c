/*
 * lab_figures - the metrics of shared machines: waiters, waiting time, devices, and machines that
 * are down or being cleaned. A node reports the slices that it leads, so a sum over all nodes stays
 * right after a takeover.
 */
#ifndef FLY_NODE_TELEMETRY_LAB_FIGURES_H
#define FLY_NODE_TELEMETRY_LAB_FIGURES_H

#include <stdio.h>

#include "node/server/handler.h"

void lab_figures_put(FILE *t, const struct front *f, struct owner_now now);

#endif
