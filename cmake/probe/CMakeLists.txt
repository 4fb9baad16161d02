# Lets scripts/setup ask for the compilers and libraries as the build does, before it has fetched any crate.
cmake_minimum_required(VERSION 4.4)
include(../compiler.cmake)
project(probe LANGUAGES C CXX)
include(../dependencies.cmake)
