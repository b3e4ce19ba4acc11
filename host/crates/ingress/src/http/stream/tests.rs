use super::*;
use bookshop_os::fake::ManualClock;
use bookshop_os::task::yield_now;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

const IDLE: Duration = Duration::from_secs(620);
const STALL: Duration = Duration::from_secs(60);

struct Scene {
    clock: Arc<ManualClock>,
    course: ConnectionState,
    stream: Stream<DuplexStream>,
    client: DuplexStream,
}

fn scene() -> Scene {
    let clock = Arc::new(ManualClock::default());
    let (stream, client) = duplex(64);
    let course = ConnectionState::new(Duration::ZERO, STALL);
    let watched = Arc::clone(&clock) as Arc<dyn Clock>;
    let stream = Stream::new(stream, watched, course.clone(), IDLE);
    Scene {
        clock,
        course,
        stream,
        client,
    }
}

/// Returns the seconds that pass until `future` completes, and its result.
async fn seconds<F: Future>(clock: &ManualClock, future: F) -> (u64, F::Output) {
    tokio::pin!(future);
    for passed in 0..10_000 {
        tokio::select! {
            biased;
            output = &mut future => return (passed, output),
            () = async { for _ in 0..256 { yield_now().await } } => {}
        }
        clock.advance(Duration::from_secs(1));
    }
    panic!("the future never completed");
}

async fn read(scene: &mut Scene) -> (u64, Result<usize, io::ErrorKind>) {
    let mut buffer = [0; 64];
    let read = scene.stream.read(&mut buffer);
    let (passed, read) = seconds(&scene.clock, read).await;
    (passed, read.map_err(|error| error.kind()))
}

const TIMED_OUT: Result<usize, io::ErrorKind> = Err(io::ErrorKind::TimedOut);

#[tokio::test]
async fn a_client_may_be_silent_for_long_between_requests_and_not_in_a_head() {
    assert_eq!(read(&mut scene()).await, (620, TIMED_OUT));

    let mut begun = scene();
    begun.client.write_all(b"GET").await.unwrap();
    assert_eq!(read(&mut begun).await, (0, Ok(3)));
    assert_eq!(read(&mut begun).await, (30, TIMED_OUT));

    let mut answered = scene();
    answered.client.write_all(b"GET").await.unwrap();
    assert_eq!(read(&mut answered).await, (0, Ok(3)));
    answered.course.begins(false);
    answered.clock.advance(Duration::from_secs(100));
    answered.course.ends(answered.clock.monotonic());
    assert_eq!(read(&mut answered).await, (620, TIMED_OUT));
}

#[tokio::test]
async fn a_client_that_closed_its_sending_side_gets_its_answer_and_one_that_left_is_forgotten() {
    let mut waits = scene();
    waits.course.begins(false);
    waits.client.shutdown().await.unwrap();
    let (course, clock) = (waits.course.clone(), Arc::clone(&waits.clock));
    let answers = async {
        while clock.monotonic() < Duration::from_secs(3) {
            yield_now().await;
        }
        course.ends(clock.monotonic());
    };
    let mut buffer = [0; 8];
    let (passed, ()) = tokio::select! {
        biased;
        read = waits.stream.read(&mut buffer) => panic!("the EOF was reported too early: {read:?}"),
        answered = seconds(&waits.clock, answers) => answered,
    };
    assert_eq!(passed, 3);
    // The HTTP layer reads again after a response, and gets EOF.
    assert_eq!(read(&mut waits).await, (0, Ok(0)));

    let mut left = scene();
    left.course.begins(false);
    left.client.shutdown().await.unwrap();
    assert_eq!(read(&mut left).await, (5, TIMED_OUT));

    let mut broken = scene();
    broken.course.begins(true);
    broken.client.shutdown().await.unwrap();
    assert_eq!(
        read(&mut broken).await,
        (5, Ok(0)),
        "the request is incomplete"
    );
}

#[tokio::test]
async fn what_nobody_reads_is_dropped_until_the_client_is_done() {
    let check = async |bytes: usize, closes: bool, expected: u64| {
        let Scene {
            clock,
            course,
            mut stream,
            mut client,
        } = scene();
        course.begins(true);
        course.is_read(false);
        course.ends(Duration::ZERO);
        let sends = async {
            client.write_all(&vec![b'x'; bytes]).await.unwrap();
            if closes {
                client.shutdown().await.unwrap();
            }
            client.read_to_end(&mut Vec::new()).await.unwrap()
        };
        let closed = async { tokio::join!(stream.shutdown(), sends).0 };
        let (passed, closed) = seconds(&clock, closed).await;
        assert_eq!((passed, closed.is_ok()), (expected, true));
    };
    check(5_000, true, 0).await;
    check(5_000, false, 5).await;
}

#[tokio::test]
async fn a_client_that_does_not_read_is_cut_off() {
    let mut scene = scene();
    scene.course.begins(false);
    scene.course.set_stall(Duration::from_secs(7));
    let write = scene.stream.write_all(&[0; 100]);
    let (passed, written) = seconds(&scene.clock, write).await;
    let kind = written.map_err(|error| error.kind());
    assert_eq!((passed, kind), (7, Err(io::ErrorKind::TimedOut)));
}
