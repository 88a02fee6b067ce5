// Command steady produces and consumes with sarama, as restart_test.go describes.
//
//	steady BOOTSTRAP NAME
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	brokers, name := strings.Split(os.Args[1], ","), os.Args[2]
	config := sarama.NewConfig()
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		log.Fatal(err)
	}
	group, err := sarama.NewConsumerGroup(brokers, name, config)
	if err != nil {
		log.Fatal(err)
	}
	go produce(producer, name)
	for {
		if err := group.Consume(context.Background(), []string{name}, printer{}); err != nil {
			fmt.Println("error consuming:", err)
		}
	}
}

func produce(producer sarama.SyncProducer, topic string) {
	for n := 1; ; n++ {
		number := sarama.StringEncoder(strconv.Itoa(n))
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Key: number, Value: number}); err != nil {
			fmt.Println("error producing:", err)
		} else {
			fmt.Println("acknowledged", n)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		fmt.Println("consumed", record.Partition, string(record.Value))
		session.MarkMessage(record, "")
	}
	return nil
}
