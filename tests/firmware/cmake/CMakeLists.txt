# A project that uses the C library through its package. WANTED is the oldest version that it accepts.
cmake_minimum_required(VERSION 3.13)
project(api C)
set(WANTED 0.4 CACHE STRING "")
find_package(Symphony ${WANTED} REQUIRED)
add_executable(api ../api.c)
target_link_libraries(api PRIVATE Symphony::symphony)
