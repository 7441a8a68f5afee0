#!/bin/sh
# Appends each number to two files in turn, so at any instant the first is at most one line ahead.
trap 'exit 0' TERM
n=0
while :; do
  n=$((n + 1))
  echo $n >>/data/first
  echo $n >>/data/second
done
