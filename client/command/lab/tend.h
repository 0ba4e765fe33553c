/* flyrpc machines tend - checks listed machines, and cleans them after each reservation. */
#ifndef FLY_CLIENT_COMMAND_LAB_TEND_H
#define FLY_CLIENT_COMMAND_LAB_TEND_H

#include "client/cli/dispatch.h"

command_main command_machines_tend;

#endif
