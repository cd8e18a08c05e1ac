// The type of a dashboard file, derived from Grafana's own types. A file has enum values as strings, and fewer keys
// than an in-memory dashboard, because Grafana fills in panel defaults.
import type { Dashboard, FieldConfig, GraphFieldConfig, Panel } from '@grafana/schema'
import type { Options as Stat } from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen'
import type {
  FieldConfig as TimelineFields,
  Options as Timeline,
} from '@grafana/schema/dist/esm/raw/composable/statetimeline/panelcfg/x/StateTimelinePanelCfg_types.gen'
import type { Options as TimeSeries } from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen'

type InFile<Value> = Value extends string
  ? `${Value}`
  : Value extends readonly (infer Item)[]
    ? InFile<Item>[]
    : Value extends object
      ? { [Key in keyof Value]: InFile<Value[Key]> }
      : Value

/** A query for the Prometheus data source. */
interface Query {
  refId: string
  expr: string
  legendFormat: string
  instant?: boolean
}

interface PanelOf<Type extends string, Options, Fields> extends Omit<Panel, 'type' | 'options' | 'fieldConfig'> {
  type: Type
  id: number
  title: string
  description: string
  targets: (Query & Record<string, unknown>)[]
  options: Partial<Options>
  fieldConfig: { defaults: Omit<FieldConfig, 'custom'> & { custom?: Fields }; overrides: [] }
}

export type DashboardFile = InFile<
  Omit<Dashboard, 'panels'> & {
    uid: string
    panels: (
      | PanelOf<'stat', Stat, never>
      | PanelOf<'timeseries', TimeSeries, GraphFieldConfig>
      | PanelOf<'state-timeline', Timeline, TimelineFields>
    )[]
  }
>
