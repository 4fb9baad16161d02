// The part of an OpenTelemetry collector that receives metrics. It prints each export as a line of JSON.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"

	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/config/configoptional"
	"go.opentelemetry.io/collector/config/configtls"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/receiver"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
)

func main() {
	certificate := flag.String("cert", "", "PEM file with its certificate; empty: no TLS")
	key := flag.String("key", "", "PEM file with the key of the certificate")
	clients := flag.String("client-ca", "", "PEM file with the CA of clients' certificates; empty: they need none")
	refusal := flag.String("refuse", "", "the error with which it refuses all exports; empty: it accepts them")
	flag.Parse()

	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig().(*otlpreceiver.Config)
	grpc := config.Protocols.GRPC.GetOrInsertDefault()
	grpc.NetAddr.Endpoint = flag.Arg(0)
	if *certificate != "" {
		grpc.TLS = configoptional.Some(configtls.ServerConfig{
			Config:       configtls.Config{CertFile: *certificate, KeyFile: *key},
			ClientCAFile: *clients,
		})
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
	settings := receiver.Settings{
		ID:                component.NewID(factory.Type()),
		TelemetrySettings: componenttest.NewNopTelemetrySettings(),
	}
	metrics, err := factory.CreateMetrics(context.Background(), settings, config, printer)
	if err == nil {
		err = metrics.Start(context.Background(), componenttest.NewNopHost())
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
