import type {
  AssignmentsMessage,
  AssignmentsRequest,
  AttachNetworkRequest,
  AttachNetworkResponse,
  ClaimedVolumesRequest,
  ClaimedVolumesResponse,
  DetachNetworkRequest,
  HeartbeatRequest,
  HeartbeatResponse,
  LeaveRequest,
  NeededImagesRequest,
  NeededImagesResponse,
  RemovedVolumesRequest,
  ReportSamplesRequest,
  ReportVolumesRequest,
  SessionMessage,
  SessionRequest,
  UpdateTaskStatusRequest,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { PublishLogsMessage, SubscriptionMessage } from '../../../proto/gen/swarm/logs.ts';

/** All that an agent asks of a manager. Everything throws SwarmError; streams end when aborted. */
export interface ManagerConnection {
  session(request: SessionRequest, signal: AbortSignal): AsyncIterable<SessionMessage>;
  heartbeat(request: HeartbeatRequest, signal: AbortSignal): Promise<HeartbeatResponse>;
  updateTaskStatus(request: UpdateTaskStatusRequest, signal: AbortSignal): Promise<void>;
  assignments(request: AssignmentsRequest, signal: AbortSignal): AsyncIterable<AssignmentsMessage>;
  leave(request: LeaveRequest, signal: AbortSignal): Promise<void>;
  neededImages(request: NeededImagesRequest, signal: AbortSignal): Promise<NeededImagesResponse>;
  claimedVolumes(
    request: ClaimedVolumesRequest,
    signal: AbortSignal,
  ): Promise<ClaimedVolumesResponse>;
  removedVolumes(request: RemovedVolumesRequest, signal: AbortSignal): Promise<unknown>;
  reportVolumes(request: ReportVolumesRequest, signal: AbortSignal): Promise<unknown>;
  /** One call at a time. */
  reportSamples(request: ReportSamplesRequest, signal: AbortSignal): Promise<unknown>;
  attachNetwork(request: AttachNetworkRequest, signal: AbortSignal): Promise<AttachNetworkResponse>;
  detachNetwork(request: DetachNetworkRequest, signal: AbortSignal): Promise<void>;
  listenSubscriptions(signal: AbortSignal): AsyncIterable<SubscriptionMessage>;
  /** Resolves when the manager has taken all of `messages`. */
  publishLogs(messages: AsyncIterable<PublishLogsMessage>, signal: AbortSignal): Promise<void>;
  /** Whether the transport is up, so that a call needs no handshake. */
  isConnected(): boolean;
  close(): void;
}

/** Starts connecting to the manager at `addr`; failures show with its first use. */
export type Dial = (addr: string) => ManagerConnection;
