/* rescue - flyrpc cluster store rescue. */
#ifndef FLY_CLIENT_COMMAND_STORE_RESCUE_H
#define FLY_CLIENT_COMMAND_STORE_RESCUE_H

int store_rescue(int argc, char **argv);

#endif
