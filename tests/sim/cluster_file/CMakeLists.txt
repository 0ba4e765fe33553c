# The peers' agreement on the cluster's machines file: a few seeds, and many.

add_executable(sim_cluster_file main.c)
target_link_libraries(sim_cluster_file PRIVATE fly_agreement fly_options fly_sanitize)

fly_test(NAME sim.cluster_file COMMAND sim_cluster_file 1 40)
set_tests_properties(sim.cluster_file PROPERTIES LABELS sim)
# In this seed, one peer is left of those that decided on the first version.
fly_test(NAME sim.cluster_file_last_witness COMMAND sim_cluster_file 1973 1)
set_tests_properties(sim.cluster_file_last_witness PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.cluster_file_sweep COMMAND sim_cluster_file 41 1000)
    set_tests_properties(sim.cluster_file_sweep PROPERTIES LABELS "sim;slow")
endif()
