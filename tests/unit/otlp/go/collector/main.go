// The part of an OpenTelemetry collector that receives metrics. It prints each export as a line of JSON.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"

	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/config/configtls"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/receiver"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
	"go.uber.org/zap"
)

func main() {
	certificate := flag.String("cert", "", "PEM file with its certificate; empty: no TLS")
	key := flag.String("key", "", "PEM file with the key of the certificate")
	clients := flag.String("client-ca", "", "PEM file with the CA of clients' certificates; empty: they need none")
	refusal := flag.String("refuse", "", "the error with which it refuses all exports; empty: it accepts them")
	flag.Parse()

	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig().(*otlpreceiver.Config)
	config.HTTP = nil
	config.GRPC.NetAddr.Endpoint = flag.Arg(0)
	if *certificate != "" {
		config.GRPC.TLSSetting = &configtls.TLSServerSetting{
			TLSSetting:   configtls.TLSSetting{CertFile: *certificate, KeyFile: *key},
			ClientCAFile: *clients,
		}
	}
	printer, err := consumer.NewMetrics(func(_ context.Context, metrics pmetric.Metrics) error {
		if *refusal != "" {
			return errors.New(*refusal)
		}
		line, err := (&pmetric.JSONMarshaler{}).MarshalMetrics(metrics)
		fmt.Println(string(line))
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	settings := receiver.CreateSettings{
		ID: component.NewID("otlp"),
		TelemetrySettings: component.TelemetrySettings{
			Logger:         zap.NewNop(),
			TracerProvider: trace.NewNoopTracerProvider(),
			MeterProvider:  metric.NewNoopMeterProvider(),
		},
	}
	metrics, err := factory.CreateMetricsReceiver(context.Background(), settings, config, printer)
	if err == nil {
		err = metrics.Start(context.Background(), nil)
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
