package main

import (
	"context"
	"errors"
	"testing"
	"time"
)

var errRefused = errors.New("refused")

func TestAttemptsThatHangOrFailAreRepeated(t *testing.T) {
	attempts := 0
	err := retried(context.Background(), 10*time.Millisecond, func(attempt context.Context) error {
		switch attempts++; attempts {
		case 1:
			<-attempt.Done()
			return attempt.Err()
		case 2:
			return errRefused
		}
		return nil
	})
	if err != nil || attempts != 3 {
		t.Errorf("expected success at attempt 3, got %v at attempt %d", err, attempts)
	}
}

func TestACallFailsAtItsDeadline(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Millisecond)
	defer cancel()
	err := retried(ctx, time.Millisecond, func(context.Context) error { return errRefused })
	if err != errRefused || ctx.Err() == nil {
		t.Errorf("expected the last error after the deadline, got %v and %v", err, ctx.Err())
	}
}

func TestWithoutALimitThereIsOneAttempt(t *testing.T) {
	attempts := 0
	err := retried(context.Background(), 0, func(context.Context) error { attempts++; return errRefused })
	if err != errRefused || attempts != 1 {
		t.Errorf("expected one failed attempt, got %v after %d", err, attempts)
	}
}
