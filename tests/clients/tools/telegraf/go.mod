// Pins the Telegraf that tests/clients/install builds. Do not tidy it: no source here imports Telegraf.
module clients/telegraf

go 1.25.5

require github.com/influxdata/telegraf v1.37.2
