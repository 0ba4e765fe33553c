# Domains and their certificates in a simulated cluster: a few seeds, and many.

file(GLOB simdomains_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_domains ${simdomains_sources})
target_link_libraries(sim_domains PRIVATE fly_domains fly_options fly_sanitize)

fly_test(NAME sim.domains COMMAND sim_domains --seeds 40)
set_tests_properties(sim.domains PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.domains_sweep COMMAND sim_domains --seed 41 --seeds 1000)
    set_tests_properties(sim.domains_sweep PROPERTIES LABELS "sim;slow")
endif()
