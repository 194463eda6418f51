// The types that the scripts' JSDoc comments share. The boards' answers have more fields than the
// pages use; firmware/protocol defines them.

type Child = Node | string | number | false | null | undefined | Child[];
type Attributes = Record<string, string | number | boolean | EventListener | undefined>;
type Tone = "good" | "notice" | "warning" | "error" | "neutral" | "busy";
/** It gets the variable segments of its address. */
type Page = (...segments: string[]) => Child;
/** The content of a form's fields, by their names. */
type Values = Record<string, any>;

interface Command {
  command: string;
  args?: string[];
  flags?: Values;
  files?: Record<string, Blob | string>;
  /** The board that is to run it. */
  runOn?: string;
}

interface Info {
  mode: "unclaimed" | "setup" | "cluster" | "readOnly";
  fingerprint: string;
}

interface Authority {
  kind: "local" | "cluster";
  certificate: string;
  signsConsole: boolean;
  fingerprint?: string;
}

interface Status {
  quorum: boolean;
  survival: {level: Tone, sentence: string};
  leader: string;
  holder: string;
  virtualIP: string;
  lastBackup: string;
  rotationBegun: boolean;
  problems: Problem[];
  boards: Board[];
  volumes: Volume[];
  claims: Claim[] | null;
}

/** A board that does not answer has only the first four. */
interface Board {
  name: string;
  address: string;
  role: string;
  state: string;
  /** This is its previous status, because it is slow to answer. */
  late?: boolean;
  locked?: boolean;
  recovering?: boolean;
  cordoned?: boolean;
  /** Empty for a Debian machine. */
  model?: string;
  version?: string;
  release?: Release;
  updateOnTrial?: boolean;
  updateRollback?: string;
  uptimeSeconds?: number;
  celsius?: number;
  memory?: {totalBytes: number, availableBytes: number};
  disk?: {totalBytes: number, freeBytes: number, replacedData?: ReplacedData[]};
  diskWrites?: DiskWrites[];
  network?: {gateway: string};
  certificates?: {name: string, notAfter: string}[];
  loadBalancerPool?: string[];
  backupSeconds?: number;
  backupRunningSeconds?: number;
  alerts?: {webhook: boolean};
  console?: ConsoleState;
}

interface ConsoleState {
  passwordID: string;
  jobID?: string;
  jobRunning: boolean;
  unsavedFile: boolean;
  kitSaved?: boolean;
  localName?: string;
  usesLocalCA?: boolean;
}

interface Release {
  built: string;
  offered: {channel: string, version: string};
  newerOffered: boolean;
  required?: {version: string, url: string};
  checked: string;
  failure: string;
}

interface DiskWrites {
  disk: string;
  bytesPerDay: number;
  measuredSeconds: number;
  includesStart: boolean;
  writers: {name: string, bytesPerDay: number}[];
}

type Series = "cpuPercent" | "memoryPercent" | "diskPercent" | "celsius" | "syncMilliseconds";
type Trends = {intervalSeconds: number} & Record<Series, (number | null)[]>;

interface Problem {
  id: string;
  severity: Tone;
  subject: string;
  title: string;
  detail: string;
  message: string;
  fix: string;
  remedies: Remedy[];
  impact?: string;
  app?: string;
}

interface Remedy {
  condition: string;
  advice: string;
  command?: string;
  arguments?: string[];
  flags?: Record<string, string>;
  needsInput?: boolean;
}

interface Volume {
  claim: string;
  state: string;
  message?: string;
  sizeBytes: number;
  usedPercent?: number;
  mounted: boolean;
  copies?: {board: string, role: string, current: boolean}[];
}

interface Claim {
  claim: string;
  excluded: boolean;
  data: string;
  boards: string[];
  backup: {outcome: string, lastGood: string} | null;
}

interface Backup {
  name: string;
  time: string;
  complete: boolean;
  foreign: boolean;
  contentsError?: string;
  namespaces: string[] | null;
  claims?: {claim: string, state: string, bytes: number}[];
}

type Pod = Record<"namespace" | "name" | "status" | "node", string> &
  {ready: boolean, restarts: number};
type ClusterEvent =
  Record<"time" | "namespace" | "kind" | "name" | "type" | "reason" | "message", string>;
type Finding = Record<"test" | "verdict" | "message", string>;

interface ContainerState {
  running?: object;
  waiting?: {reason: string, message?: string};
  terminated?: {exitCode: number, reason: string, message?: string};
}

interface Container {
  name: string;
  image: string;
  init: boolean;
  ready?: boolean;
  restartCount?: number;
  state?: ContainerState;
  lastState?: ContainerState;
}

type PodDetails = Pod & {containers: Container[], events: ClusterEvent[]};
type ReplacedData = Record<"id" | "claim" | "time" | "expires", string> & {bytes: number};
type PodFiles = {pod: string, path: string, imageVolume: boolean, bytes: number, more: boolean};
type AppBackup = {state: string, time?: string};
type BoardFailure = Record<"board" | "verdict" | "cause" | "reason" | "advice" | "claim", string>;

interface App {
  namespace: string;
  kind: string;
  name: string;
  ready: number;
  wanted: number;
  addresses: string[];
  pods: {name: string, board: string, ready: boolean, status: string}[];
  claims: {name: string, class: string, boards: string[], backup: AppBackup}[];
  files?: PodFiles[];
  backup: AppBackup;
  verdict: string;
  accepted: boolean;
  warning?: string;
  failures: BoardFailure[];
  ports: {address: string, verdict: string}[];
  dependencies: string[];
  images: {container: string, image: string}[];
  stopped: boolean;
}

interface BlankBoard {
  address: string;
  fingerprint: string;
  model: string;
  memoryBytes: number;
  own: boolean;
}

interface BlankBoards {
  boards: BlankBoard[];
  clusters: string[];
  proposal?: {address: string, virtualIP: string};
}

interface Setting {
  name: string;
  kind: string;
  default: string;
  choices?: string[];
  accepts: string;
  meaning: string;
  secret: boolean;
  perBoard: boolean;
  workers: boolean;
  /** By the boards that set it. */
  values: Record<string, string>;
}

interface Settings {
  settings: Setting[];
  boards: string[];
  absent: string[];
}

interface Preview {
  errors: Failure[];
  warnings: string[];
  changes: {name: string, board: string, from: string | null, to: string | null}[];
  restarts: string[];
  reboots: string[];
  absent: string[];
}

interface Failure {
  message: string;
  field?: string;
  /** The switch with which the operation would go on. */
  override?: string;
  remedies?: Remedy[];
}

interface Plan {
  action: string;
  losses: {text: string}[];
  pauses: {text: string}[];
  notes: string[];
}

interface Step {
  title: string;
  done?: number;
  total?: number;
  unit?: string;
}

/** A board of release 0.3.0 lacks the optional fields. */
interface Job {
  id: string;
  board: string;
  title: string;
  running: boolean;
  lines: string[];
  question: string;
  nextURL: string;
  nextAuthority: string;
  outcome: string;
  message: string;
  mayRetry: boolean;
  download: string;
  downloaded: boolean;
  nextAuthorityIsLocal?: boolean;
  confirmed?: boolean;
  declined?: boolean;
  command?: string;
  arguments?: string[];
  flags?: Record<string, string>;
  steps?: Step[];
  warnings?: string[];
  /** For the warning with the same index. */
  warningRemedies?: (Remedy[] | null)[];
  plan?: Plan;
  stopping?: boolean;
  remedies?: Remedy[];
  failure?: Failure;
  result?: any;
}
